/* The first-run program: `npm start`. See --help. */
import { chooseOutput, runProgram } from '@holdfast/example-common';
import { findViolation } from './result.ts';
import { run } from './run.ts';
import { summaryTable } from './table.ts';

const HELP = `Usage: npm start [-- --json | --help]

A ten-second demo of Holdfast: workers sell tickets from a shared stock,
first without a lock, then with one; a holder is killed, another is paused.

  --json   print the measurements as JSON
  --help   show this help

Uses the server at REDIS_URL, touching only its own keys. Otherwise it starts
redis-server or valkey-server from PATH, or a private copy unpacked into
.servers/, or runs in memory. Set NO_COLOR to disable colours.
`;

const NEXT = `Next: README.md covers the features, the guarantees and their limits.`;

await runProgram({
  help: HELP,
  run: (json, cleanup) => run(chooseOutput(json), cleanup),
  summary: summaryTable,
  findViolation,
  next: NEXT,
});
