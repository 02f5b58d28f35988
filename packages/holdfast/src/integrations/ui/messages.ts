/** What the dashboard's server sends to its page. Both sides take their types from here. */
import type { Detail } from './details.ts';
import type { WaitGraph } from './wait-graph.ts';
import type { Change, Directory } from './watch.ts';

/** Is sent instead of what the server could not read. */
export interface Problem {
  readonly problem: string;
}

/** The messages of the event streams, by the name of their event. */
export interface Events {
  readonly change: Change & { readonly title: string; readonly prefix: string | undefined };
  readonly lock: Detail | Problem;
  readonly waits: WaitGraph | Problem;
  readonly processes: Directory | Problem;
}

/** Are part of the page's HTML. */
export interface Settings {
  readonly release: boolean;
  readonly token: string | undefined;
}

/** The body of a response with an error status. */
export interface ErrorReply {
  readonly error: string;
}
