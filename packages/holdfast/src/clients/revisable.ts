/**
 * Commands that write for the user. The user's own commands overtake one that waits in an adapter, so a write
 * whose call has rejected meanwhile would undo or contradict what the user has done since. An adapter
 * therefore revises each command that has waited, just before it hands it to the client.
 */
import { GivenUpError } from '../errors.ts';
import type { Command } from './client.ts';

export interface Revision {
  /** Whether a call that writes with this command has rejected. */
  isAbandoned(): boolean;
  /** The command's `tail` without the abandoned writes, or `undefined` if nothing is left to send. */
  remainingTail(): Command['tail'];
}

/** A symbol survives a wrapper that copies the command, and does not disturb one that serialises it. */
const REVISION = Symbol('revision');

type Revisable = Command & { [REVISION]?: Revision };

export function setRevision(command: Command, revision: Revision): void {
  (command as Revisable)[REVISION] = revision;
}

/** Sends what is still wanted of the command. If that is nothing, it rejects with a `GivenUpError`. */
export function sendRevised(
  command: Command,
  send: (command: Command) => Promise<unknown>,
): Promise<unknown> {
  const revision = (command as Revisable)[REVISION];
  if (!revision?.isAbandoned()) return send(command);
  const tail = revision.remainingTail();
  return tail === undefined ? Promise.reject(new GivenUpError(undefined)) : send({ ...command, tail });
}
