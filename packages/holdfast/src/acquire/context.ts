import type { Heartbeat } from '../session/heartbeat.ts';
import type { Session } from '../session/session.ts';
import type { Waiters } from './waiters.ts';

export interface Context {
  readonly session: Session;
  readonly waiters: Waiters;
  readonly heartbeat: Heartbeat;
}
