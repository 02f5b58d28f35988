/* The whole run: a server, workers, changes of the limit, and shutdown. */
import { type Cleanup, machineNow, type OutputFactory, requireBackend } from '@holdfast/example-common';
import { deployInVain, lower, type Measured, raise, start } from './changes.ts';
import type { SceneContext } from './context.ts';
import { prepare } from './prepare.ts';
import { TASKS } from './protocol.ts';
import type { Change, Result } from './result.ts';
import { HEADER } from './timeline.ts';

export async function run(createOutput: OutputFactory, cleanup: Cleanup): Promise<Result> {
  const backend = await requireBackend('soft-cap', cleanup);
  const startedAt = machineNow();
  const context = await prepare(backend, createOutput, cleanup);
  const changes = await operate(context);
  const { queries, end } = await stop(context);
  const { monitor, losses, timeline } = context;
  return {
    server: backend.label,
    workers: context.members.length,
    tasks: TASKS,
    queries,
    interrupted: monitor.interrupted,
    lost: losses.length,
    changes,
    timeline: timeline.rows,
    end,
    tookMs: machineNow() - startedAt,
  };
}

async function operate(context: SceneContext): Promise<Change[]> {
  const heading = (text: string, ...lines: string[]) => {
    context.output.heading(text);
    context.output.print(...lines, HEADER);
  };
  const work = () => {
    for (const member of context.members) member.send({ do: 'work', tasks: TASKS });
  };
  const measured: Measured[] = [];
  heading('1  The limit is 4', "   That is the limit in the workers' code.");
  measured.push(await start(context, 4, work));
  heading(
    '2  A deployment raises it to 10',
    '   Calls that pass 10 go ahead of those that still wait with 4.',
  );
  measured.push(await raise(context, 4, 10, 'code'));
  heading(
    '3  The operator lowers it to 3',
    '   Holders keep their permits. Waiters are admitted once enough are released.',
  );
  measured.push(await lower(context, 10, 3));
  heading(
    '4  A deployment passes 8',
    "   The operator's limit caps every caller, and no deployment ends it.",
  );
  measured.push(await deployInVain(context, 3, 8));
  heading(
    '5  The operator raises it to 6',
    '   setLimit grants the new permits to waiters immediately, in FIFO order.',
  );
  measured.push(await raise(context, 3, 6, 'operator'));
  heading(
    '6  The operator removes the limit',
    "   The limit in the workers' code applies again, which is 8.",
  );
  measured.push(await raise(context, 6, 8, 'removal'));
  return measured.map((change) => change());
}

async function stop({ members, reports, timeline, permits, output }: SceneContext) {
  timeline.stop();
  output.heading('7  The workers stop');
  const stopped = members.map(({ name }) => reports.until('stopped', name));
  for (const member of members) member.send({ do: 'stop' });
  const sent = (await Promise.all(stopped)).map(({ queries }) => queries);
  const { limit, held, queueLength: waiting } = await permits.inspect();
  output.print('   In-flight queries finish; waiters are cancelled and leave the queue.');
  output.print(`   Redis: limit ${limit}, ${held} held, ${waiting} waiting.`);
  return { queries: sent.reduce((sum, each) => sum + each, 0), end: { limit, held, waiting } };
}
