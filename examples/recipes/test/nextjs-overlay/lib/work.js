// The application's own functions. They write the journal's format, and a gate opens when its file exists.
import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const { FOLDER, REPLICA: replica } = process.env;

function record(event) {
  const line = JSON.stringify({ t: String(process.hrtime.bigint()), replica, ...event });
  appendFileSync(`${FOLDER}/${replica}.jsonl`, `${line}\n`);
}

export async function work(job, until, signal, throws) {
  const run = crypto.randomUUID();
  record({ type: 'start', job, run });
  while (until && !existsSync(`${FOLDER}/${until}`)) await sleep(20, undefined, { signal });
  record({ type: 'end', job, run, outcome: throws ? 'failed' : 'done' });
  if (throws) throw new Error(throws);
}

export async function render({ job = 'render', until, throws }, signal) {
  // Like fetch, it rejects with the signal's reason.
  await work(job, until, signal, throws).finally(() => signal.throwIfAborted());
  return { rendered: true };
}

/** A round does not end until the test opens the gate of this process. */
export const relayOutbox = (_fencingToken) => work('relay', `relay-${replica}`);

/** Responds once the gate `after` is open, with an event stream that ends at the gate `until`. */
export async function askModel({ job, after, until }, signal) {
  await work(`${job} asked`, after, signal);
  const cancelled = new AbortController();
  const body = new ReadableStream({
    start(controller) {
      controller.enqueue(Buffer.from('data: first\n\n'));
      work(job, until, cancelled.signal).then(
        () => controller.close(),
        () => {},
      );
    },
    cancel() {
      record({ type: 'cancelled', job });
      cancelled.abort();
    },
  });
  return new Response(body, { headers: { 'content-type': 'text/event-stream' } });
}
