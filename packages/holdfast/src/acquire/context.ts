import type { Introduction } from '../session/heartbeat.ts';
import type { Engine } from '../session/session.ts';
import type { WaitingRoom } from './waiters.ts';

export interface Instance {
  readonly engine: Engine;
  readonly room: WaitingRoom;
  readonly introduction: Introduction;
}
