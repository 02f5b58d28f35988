/* The game company: `npm run game-company`. See --help. */
import { runProgram } from '@holdfast/example-common';
import { findViolation } from './result.ts';
import { run } from './run.ts';
import { LineScreen, SILENT } from './screen.ts';
import { summaryTable } from './table.ts';

const HELP = `Usage: npm run game-company [-- --json | --help]

A ten-second demo of a counting semaphore: 200 workers in four
processes call an API that allows five calls at once per account, first without
a semaphore, then with one; a process is killed in the middle of its calls.

  --json   print the measurements as JSON
           (npm run --silent game-company -- --json: without npm's own lines)
  --help   show this help

Uses the server at REDIS_URL, touching only its own keys. Otherwise it starts
redis-server or valkey-server from PATH, or a private copy unpacked into
.servers/. Set NO_COLOR to disable colours.
`;

const NEXT = 'The code: examples/game-company/src/team.ts acquires a permit for each call.';

await runProgram({
  help: HELP,
  run: (json, cleanup) => run(json ? SILENT : new LineScreen(), cleanup),
  summary: summaryTable,
  findViolation,
  next: NEXT,
});
