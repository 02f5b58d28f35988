/**
 * The resource as a separate process with a unix socket. The order in which it runs the operations is the
 * real order of their effects. Its arguments are the path of the socket, the file of its history, and whether
 * it checks tokens. Over IPC, it reports who is using the resource.
 */
import { createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { openHistory } from '@holdfast/testkit';
import { type Access, FencedResource } from './fenced.ts';

interface Settings {
  readonly path: string;
  readonly file: string;
  readonly fenced: boolean;
}

/** Reports that a caller has started or stopped waiting. */
interface WaitStatus {
  readonly n?: undefined;
  readonly waits: boolean;
  readonly name: string;
  readonly id: string;
}

const { path, file, fenced } = JSON.parse(process.argv[2] ?? '') as Settings;
const history = openHistory(file);
const resource = new FencedResource({ fenced });
const waiting = new Map<string, { readonly name: string; readonly pid: number }>();

function serve(socket: Socket): void {
  let pid = 0;
  socket.on('error', () => {});
  socket.on('close', () => forget(pid));
  const lines = createInterface({ input: socket });
  lines.on('error', () => {});
  lines.on('line', (line) => {
    const message = JSON.parse(line) as { pid: number } | WaitStatus | (Access & { readonly n: number });
    if ('pid' in message) pid = message.pid;
    else if (message.n === undefined) setWaiting(message, pid);
    else reply(socket, pid, message);
  });
}

function setWaiting({ id, name, waits }: WaitStatus, pid: number): void {
  if (waits) waiting.set(id, { name, pid });
  else waiting.delete(id);
}

function reply(socket: Socket, pid: number, { n, ...access }: Access & { readonly n: number }): void {
  waiting.delete(access.id);
  const { id, name, permits } = access;
  const from = resource.enteredAt(access);
  if (from !== undefined) history.record({ type: 'visit', id, name, permits, pid, from });
  const operations = resource.apply(pid, access);
  for (const operation of operations) history.record({ type: 'write', what: access.what, ...operation });
  const accepted = operations.every((operation) => operation.accepted);
  socket.write(`${JSON.stringify({ n, accepted })}\n`);
}

function forget(pid: number): void {
  resource.removeProcess(pid);
  for (const [id, one] of waiting) if (one.pid === pid) waiting.delete(id);
}

const waitersFor = (name: string) =>
  [...waiting.values()].filter((one) => one.name === name).map(({ pid }) => pid);

process.on('message', (message: { readonly who?: string }) => {
  const { who } = message;
  if (who !== undefined) process.send?.({ who, holders: resource.holders(who), waiters: waitersFor(who) });
  else process.send?.({ peak: resource.peak });
});
process.on('disconnect', () => process.exit());

createServer(serve).listen(path, () => process.send?.('ready'));
