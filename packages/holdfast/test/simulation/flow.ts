/** What the tests of flow control share. */
import type { Client, Command, Holdfast } from '../../src/index.ts';
import { Congestion, type Job } from './congestion.ts';
import { isPing } from './limited-server.ts';

export const nothing = () => {};
export const locks =
  (holdfast: Holdfast, options = {}): Job =>
  (name) =>
    holdfast.lock(name).use(nothing, options);
export const commandsFor = ({ sent }: Congestion, name: string) =>
  sent.filter((command) => !isPing(command) && command.keys.some((key) => key.includes(name)));
export const distinct = async (outcomes: Promise<string>[]) => [...new Set(await Promise.all(outcomes))];
export const warningsOf = ({ warnings }: Congestion, code: string) =>
  warnings.filter((one) => one.code === code);

/** Stalls the server until the instance has noticed, and for `ms` more. */
export async function fallBehind(world: Congestion, job: Job, ms: number): Promise<void> {
  world.stall(2_000 + ms);
  await world.offer(30, 2_000, job);
}

/** Runs the scenario in a stall that has `ms` left. */
export const inStall = (
  ms: number,
  scenario: (holdfast: Holdfast, world: Congestion) => Promise<void>,
  nodes = 1,
) =>
  Congestion.play(async (world) => {
    const holdfast = await world.open();
    await fallBehind(world, locks(holdfast), ms);
    await scenario(holdfast, world);
  }, nodes);

export function abortsAfter(ms: number): AbortSignal {
  const abort = new AbortController();
  setTimeout(() => abort.abort(), ms);
  return abort.signal;
}

/** A client whose commands pass through `intercept`. */
export function intercepted(
  client: Client | undefined,
  intercept: (command: Command, send: () => Promise<unknown>) => Promise<unknown>,
): Client {
  const send = (command: Command) => intercept(command, () => (client as Client).send(command));
  return Object.create(client as Client, { send: { value: send } });
}
