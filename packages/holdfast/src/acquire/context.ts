/** The parts of one Holdfast instance that every primitive needs. */
import { Heartbeat } from '../session/heartbeat.ts';
import type { Session } from '../session/session.ts';
import { sharedByCalls } from '../util/runtime.ts';
import { Backlogs } from './backlog.ts';
import { Cohorts } from './cohort/cohorts.ts';
import { Gates } from './flow/gates.ts';
import { Waiters } from './waiters.ts';

/** The parts through which one call works for others. */
interface SharedParts {
  readonly waiters: Waiters;
  readonly backlogs: Backlogs;
  readonly cohorts: Cohorts;
}

export class Context {
  readonly heartbeat: Heartbeat;
  readonly gates: Gates;
  /** Always the same parts if calls share work. Otherwise new ones each time, so keep the result. */
  readonly partsForCall: () => SharedParts;

  constructor(
    readonly session: Session,
    label: string | undefined,
  ) {
    this.partsForCall = sharedByCalls(() => {
      const waiters = new Waiters(session);
      const cohorts = new Cohorts(session, waiters);
      return { waiters, backlogs: new Backlogs(session.clock), cohorts };
    });
    this.gates = new Gates(session);
    this.heartbeat = new Heartbeat(session, label);
  }
}
