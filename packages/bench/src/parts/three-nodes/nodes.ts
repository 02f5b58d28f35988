/** Three nodes behind their links, and the figures of a closed loop over them. */
import { type RedisProcess, startServer } from '@holdfast/testkit';
import { type ClosedLoop, runClosedLoop } from '../../closed-loop/closed-loop.ts';
import type { Contender } from '../../libraries/contender.ts';
import { holdfastOnOneServer } from '../../libraries/holdfast.ts';
import { type Delay, type Link, type Network, startLink } from '../../link/link.ts';
import { type Column, type Row, rowOf } from '../../part.ts';

interface Node {
  readonly server: RedisProcess;
  readonly link: Link;
}

interface Quorum extends AsyncDisposable {
  readonly nodes: readonly Node[];
}

/** Each node has its own proxy. A shared one would deliver requests to all nodes in the same order. */
export async function startNodes(delay?: Delay): Promise<Quorum> {
  await using stack = new AsyncDisposableStack();
  const nodes: Node[] = [];
  while (nodes.length < 3) {
    const server = stack.use(await startServer());
    nodes.push({ server, link: stack.use(await startLink(server.port, delay)) });
  }
  const owned = stack.move();
  return { nodes, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

export const NOTE = 'CPU time and commands are per job and node.';

export const COLUMNS: readonly Column[] = [
  { id: 'perSecond', label: 'jobs/s', digits: 1, better: 'more' },
  { id: 'use', label: 'permits in use, %', digits: 0, better: 'more' },
  { id: 'p99', label: 'p99 wait, ms', digits: 1, better: 'less' },
  { id: 'max', label: 'longest wait, ms', digits: 0, better: 'less' },
  { id: 'nodeUs', label: 'node CPU, µs', digits: 0, better: 'less' },
  { id: 'nodeCommands', label: 'commands', digits: 1, better: 'less' },
  { id: 'overLimit', label: 'over the limit', digits: 0, better: 'less' },
];

export async function measure(
  contender: Contender,
  all: readonly Node[],
  network: Network,
  loop: ClosedLoop,
): Promise<Row> {
  const nodes = contender === holdfastOnOneServer ? all.slice(0, 1) : all;
  const servers = nodes.map(({ server }) => server);
  // Killed workers leave leases and waiters behind, whose expiry would count against the next library.
  await Promise.all(servers.map((server) => server.command('FLUSHALL')));
  const outcome = await runClosedLoop(
    contender,
    servers,
    loop,
    nodes.map(({ link }) => link.ports[network]),
  );
  if ('failed' in outcome) return rowOf(contender, {}, `did not run: ${outcome.failed}`);
  const { perSecond, use, waitP99Ms, waitMaxMs, serverUs, commands, violations, word } = outcome.measured;
  const figures = {
    perSecond,
    ...(loop.holdMs > 0 && { use: use * 100 }),
    p99: waitP99Ms,
    max: waitMaxMs,
    nodeUs: serverUs / nodes.length,
    nodeCommands: commands / nodes.length,
    overLimit: violations,
  };
  return rowOf(contender, figures, word);
}
