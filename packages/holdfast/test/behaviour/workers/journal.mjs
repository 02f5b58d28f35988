/** The journal of a stress test process: it logs each event when it learns of it. */
import { openSync, writeSync } from 'node:fs';

/** These processes are paused for longer than their ttl: during a hold, or while a grant is in flight. */
const EXPECTED_WARNINGS = ['HOLDFAST_CLOSE_TO_TTL', 'HOLDFAST_TTL_TOO_SHORT'];

/** Logs to `file`, including unhandled rejections, uncaught exceptions and warnings. */
export function journal(file) {
  const out = openSync(file, 'a');
  const record = (type, fields, t = process.hrtime.bigint()) => {
    writeSync(out, `${JSON.stringify({ t: String(t), type, ...fields })}\n`);
  };
  const fault = (what) => (error) => record('fault', { what: `${what}: ${error?.stack}` });
  process.on('unhandledRejection', fault('unhandled rejection'));
  process.on('uncaughtException', fault('uncaught exception'));
  process.on('warning', (warning) => {
    if (!EXPECTED_WARNINGS.includes(warning.code)) fault('warning')(warning);
  });
  return record;
}

/**
 * The leases that this process holds as far as it knows, by name and token; their renewal and loss is written
 * down.
 */
export function heldLeases(holdfast, record) {
  const held = new Map();
  const keyOf = ({ name, fencingToken }) => `${name} ${fencingToken}`;
  holdfast.on('renewed', (event) => {
    const one = held.get(keyOf(event));
    if (one === undefined) return;
    const t = process.hrtime.bigint();
    record('renewed', { id: one.id, remainingMs: one.lease.remainingMs() }, t);
  });
  holdfast.on('lost', (event) => {
    const one = held.get(keyOf(event));
    if (one !== undefined) record('lost', { id: one.id, name: event.name, reason: event.reason });
  });
  return { held, keyOf };
}
