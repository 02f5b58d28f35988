/* The streaming example: `npm run streaming`. See --help. */
import { chooseOutput, runProgram } from '@holdfast/example-common';
import { findViolation } from './result.ts';
import { run } from './run.ts';
import { summaryTable } from './table.ts';

const HELP = `Usage: npm run streaming [-- --json | --help]

An eight-second demo of a semaphore with long-lived leases: a server
pushes prices to subscribers, each of which holds a slot for as long as it is
connected. One leaves, one loses Redis, one is killed, one stays.

  --json   print the measurements as JSON
  --help   show this help

Uses the server at REDIS_URL, touching only its own keys. Otherwise it starts
redis-server or valkey-server from PATH, or a private copy unpacked into
.servers/. Set NO_COLOR to disable colours. STREAMING_TTL_MS sets the TTL.
`;

const NEXT = `The code to copy is in examples/streaming/src/subscriber.ts: acquire, pass
lease.signal to the long-running work, and release afterwards.`;

await runProgram({
  help: HELP,
  run: (json, cleanup) => run(chooseOutput(json), cleanup),
  summary: summaryTable,
  findViolation,
  next: NEXT,
});
