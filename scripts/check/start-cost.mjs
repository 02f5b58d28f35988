// Measures the startup overhead of `holdfast run` over Node's own: npm run start-cost.
// The variants are interleaved, so that background load affects them equally.
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { startServer } from '../../packages/testkit/dist/index.js';

const ROUNDS = Number(process.argv[2] ?? 40);
const program = fileURLToPath(new URL('../../packages/cli/bin/holdfast.js', import.meta.url));
/** The unbundled CLI. */
const modules = fileURLToPath(new URL('../../packages/cli/dist/main.js', import.meta.url));
const server = await startServer();
const env = { ...process.env, REDIS_URL: server.url };

/** Milliseconds until the command starts. */
function timeToStart(file, args) {
  const from = performance.timeOrigin + performance.now();
  const output = execFileSync(file, args, { env, encoding: 'utf8' });
  return Number(output) / 1e6 - from;
}

function timeToExit(...args) {
  const from = performance.now();
  execFileSync(process.execPath, args, { env });
  return performance.now() - from;
}

const DATE = ['date', '+%s%N'];
const VARIANTS = {
  'node -e 0, until exit': () => timeToExit('-e', '0'),
  'the command by itself': () => timeToStart(DATE[0], DATE.slice(1)),
  'the command under holdfast run': () =>
    timeToStart(process.execPath, [program, 'run', 'start', '--', ...DATE]),
  'the same, unbundled': () => timeToStart(process.execPath, [modules, 'run', 'start', '--', ...DATE]),
  'holdfast run … true, until exit': () => timeToExit(program, 'run', 'start', '--', 'true'),
};
const times = new Map(Object.keys(VARIANTS).map((variant) => [variant, []]));
for (let i = 0; i < ROUNDS; i++)
  for (const [variant, measure] of Object.entries(VARIANTS)) times.get(variant).push(measure());
await server.shutdown();

const at = (sorted, part) => sorted[Math.floor((sorted.length - 1) * part)].toFixed(0).padStart(4);
for (const [variant, all] of times) {
  all.sort((a, b) => a - b);
  console.log(
    `${variant.padEnd(34)}${at(all, 0)} ms minimum,${at(all, 0.5)} ms median,${at(all, 0.95)} ms at the 95th percentile`,
  );
}
const median = (variant) => Number(at(times.get(variant), 0.5));
const [node, , command] = Object.keys(VARIANTS);
console.log(
  `\nThe command starts ${median(command) - median(node)} ms later than a bare node exits (medians of ${ROUNDS}).`,
);
