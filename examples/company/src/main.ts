/* The company: `npm run company`. See --help. */
import { parseArgs } from 'node:util';
import { bad, chooseOutput, jsonDocument, number, runToEnd, UsageError } from '@holdfast/example-common';
import { findViolation, type Result } from './result.ts';
import { run } from './run.ts';
import { summaryTable } from './table.ts';

const HELP = `Usage: npm run company [-- --minutes N | --json | --help]

Simulates twelve processes that share one Redis server: a web API, payment
workers with a concurrency limit at the bank, a cron job on three machines,
multi-table reports, document readers and writers, and a leader election. Counts
safety violations during deployments, crashes, stalls, a load spike, a slow
server, a FLUSHDB, a restart and a failover.

  --minutes N  duration, 1 to 60 (default 2; an hour of trouble takes 20)
  --json       print the measurements as JSON
  --help       show this help
`;

const NEXT = `* The server lost its lock state. Two holders may overlap until the old one
  next renews, which is why each write has a fencing token: see docs/reference/safety.md.
The code to copy is in examples/company/src/roles.ts and worker.ts.`;

function minutesOf(text: string): number {
  const minutes = Number(text);
  if (!(minutes >= 1 && minutes <= 60)) throw new UsageError(`--minutes: expected 1 to 60, got ${text}`, 2);
  return minutes;
}

function show(result: Result, json: boolean): number {
  const why = findViolation(result);
  const took = `All figures are from this run, which took ${number(result.tookMs / 60_000, 1)} minutes.`;
  process.stdout.write(json ? jsonDocument(result) : `\n${summaryTable(result)}\n${took}\n${NEXT}\n`);
  if (why) process.stderr.write(`${bad('Check failed')}: ${why}.\n`);
  return why ? 1 : 0;
}

await runToEnd(async (cleanup) => {
  const options = {
    minutes: { type: 'string', default: '2' },
    json: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  } as const;
  const { minutes, json, help } = parseArgs({ options }).values;
  if (help) process.stdout.write(HELP);
  if (help) return 0;
  const output = chooseOutput(json)(() => []);
  cleanup.add(() => output.close());
  const result = await run(minutesOf(minutes), output, cleanup);
  await cleanup.run();
  return show(result, json);
});
