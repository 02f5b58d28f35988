/* The soft-cap example: `npm run soft-cap`. See --help. */
import { chooseOutput, runProgram } from '@holdfast/example-common';
import { findViolation } from './result.ts';
import { run } from './run.ts';
import { summaryTable } from './table.ts';

const HELP = `Usage: npm run soft-cap [-- --json | --help]

A short demo of a semaphore as an adjustable concurrency limit: deployments
and an operator change it while the workers run. Concurrency is measured at
the database.

  --json   print the measurements as JSON
  --help   show this help

Uses the server at REDIS_URL, touching only its own keys. Otherwise it starts
redis-server or valkey-server from PATH, or a private copy unpacked into
.servers/. Set NO_COLOR to disable colours.
`;

const NEXT = `The code to copy is in examples/soft-cap/src/tasks.ts: wrap the work in use().
To change the limit, change it in the code. setLimit() overrides that,
until removeLimit().`;

await runProgram({
  help: HELP,
  run: (json, cleanup) => run(chooseOutput(json), cleanup),
  summary: summaryTable,
  findViolation,
  next: NEXT,
});
