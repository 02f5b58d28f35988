/** The real OpenTelemetry SDK, scraped through its Prometheus exporter. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hostname } from 'node:os';
import { context, SpanStatusCode } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { PrometheusExporter } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  type SpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { eventually, type RedisProcess, startServer, startWorker } from '../../../testkit/src/index.ts';
import { instrument } from '../../src/integrations/opentelemetry/index.ts';
import { type Instance, open } from '../behaviour/support/instance.ts';
import { queued } from '../behaviour/support/server.ts';

const ELSEWHERE = new URL('../behaviour/programs/labelled.mjs', import.meta.url);

const exporter = new PrometheusExporter({ preventServerStart: true });
const meterProvider = new MeterProvider({ readers: [exporter] });
const recorded = new InMemorySpanExporter();
const started: ReadableSpan[] = [];
const starts: SpanProcessor = {
  onStart: (span) => void started.push(span as unknown as ReadableSpan),
  onEnd: () => {},
  forceFlush: async () => {},
  shutdown: async () => {},
};
const tracerProvider = new TracerProvider({
  spanProcessors: [starts, new SimpleSpanProcessor({ exporter: recorded })],
});
const pages = createServer((request, response) => exporter.getMetricsRequestHandler(request, response));
let server: RedisProcess;
let here: Instance;
let other: Instance;

beforeAll(async () => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  server = await startServer();
  await new Promise<void>((resolve) => pages.listen(0, '127.0.0.1', resolve));
  here = await open(server.port, { label: 'here' });
  other = await open(server.port, { template: (name) => name.replace(/^user:.*/, 'user:*') });
  for (const { holdfast } of [here, other]) instrument(holdfast, { meterProvider, tracerProvider });
});
afterEach(() => recorded.reset());
afterAll(async () => {
  await here?.[Symbol.asyncDispose]();
  await other?.[Symbol.asyncDispose]();
  pages.close();
  await meterProvider.shutdown();
  await server?.shutdown();
  context.disable();
});

/** The samples of one scrape, by series. */
async function scrape(): Promise<Map<string, number>> {
  const text = await (await fetch(`http://127.0.0.1:${(pages.address() as AddressInfo).port}/`)).text();
  const samples = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(
    samples.map((line) => {
      const end = line.lastIndexOf(' ');
      const series = line.slice(0, end).replace(/,otel_scope_\w+="[^"]*"/g, '');
      return [series, Number(line.slice(end + 1))];
    }),
  );
}

const under = <T>(fn: () => Promise<T>): Promise<T> =>
  tracerProvider.getTracer('test').startActiveSpan('the caller', async (span) => {
    try {
      return await fn();
    } finally {
      span.end();
    }
  });

const spansOf = (name: string) => recorded.getFinishedSpans().filter((span) => span.name === name);

/** Resolves when the open span has recorded the blocking holder. */
const named = (name: string) =>
  eventually(() => started.some((span) => span.name === name && 'holdfast.holder.token' in span.attributes));

test('exports holds, waits, hand-offs, renewals and losses with one series per template', async () => {
  const startedAt = performance.now();
  const lease = await here.holdfast.lock('order:1:pay').acquire();
  await lease.renew();
  const waiting = other.holdfast.lock('order:1:pay').acquire();
  await queued(server, 'order:1:pay', 1);
  const during = await eventually(async () => {
    const seen = await scrape();
    return seen.get('holdfast_waiters{holdfast_template="order:*:pay"}') === 1 ? seen : undefined;
  });
  expect(during.get('holdfast_leases{holdfast_template="order:*:pay"}')).toBe(1);
  await lease.release();
  await (await waiting).release();
  await expect(
    here.holdfast
      .lock('order:2:pay')
      .use(() => other.holdfast.lock('order:2:pay').acquire({ waitMs: 1_500 })),
  ).rejects.toThrow('not acquired');
  const short = await here.holdfast.lock('order:3:pay', { ttlMs: 1_000, renew: false }).acquire();
  await eventually(() => short.lost !== undefined);

  const after = await scrape();
  const of = (name: string, more = '') => after.get(`${name}{holdfast_template="order:*:pay"${more}}`);
  expect(of('holdfast_leases')).toBe(0);
  expect(of('holdfast_waiters')).toBe(0);
  expect(of('holdfast_hold_duration_count')).toBe(3);
  expect(of('holdfast_hold_duration_count', ',error_type="expired"')).toBe(1);
  expect(of('holdfast_losses_total', ',error_type="expired"')).toBe(1);
  expect(of('holdfast_wait_duration_count')).toBe(1);
  expect(of('holdfast_wait_duration_count', ',error_type="timeout"')).toBe(1);
  expect(of('holdfast_handoffs_total')).toBe(1);
  expect(of('holdfast_renewals_total')).toBeGreaterThanOrEqual(1);
  const slow = of('holdfast_hold_duration_sum') ?? 0;
  expect(slow).toBeGreaterThan(0);
  // In seconds. The three holds follow one another.
  expect(slow).toBeLessThan((performance.now() - startedAt) / 1_000);
});

test('groups names by a custom template', async () => {
  for (const name of ['alice', 'bob']) await other.holdfast.lock(`user:${name}`).use(() => {});
  expect((await scrape()).get('holdfast_hold_duration_count{holdfast_template="user:*"}')).toBe(2);
});

test('creates wait and hold spans under the caller, and links the wait to the blocking hold', async () => {
  const name = 'report:7';
  const held = await under(() => here.holdfast.lock(name).acquire());
  const lease = await under(async () => {
    const waiting = other.holdfast.lock(name).acquire();
    await named('wait report:*');
    await held.release();
    return await waiting;
  });
  await lease.release();
  // Spans that end in a burst are created later, in a batch.
  await eventually(() => spansOf('hold report:*').length === 2);
  const [first, second] = spansOf('hold report:*');
  const [wait] = spansOf('wait report:*');
  const [, caller] = spansOf('the caller');
  const parents = [wait, second].map((one) => one?.parentSpanContext?.spanId);
  expect(parents).toEqual([caller?.spanContext().spanId, caller?.spanContext().spanId]);
  expect(wait?.attributes).toMatchObject({
    'holdfast.name': name,
    'holdfast.token': lease.fencingToken,
    'holdfast.holder.process': `here ${hostname()}:${process.pid}`,
    'holdfast.holder.token': held.fencingToken,
  });
  expect(wait?.links.map((link) => link.context.spanId)).toEqual([first?.spanContext().spanId]);
});

test('records the blocking process, and the reason for a failed wait', async () => {
  const worker = startWorker(ELSEWHERE, { args: [String(server.port), 'night', 'the night shift'] });
  await worker.waitFor((message) => message === 'holds');
  const giveUp = new AbortController();
  const waiting = under(() => here.holdfast.lock('night').acquire({ signal: giveUp.signal }));
  await named('wait night');
  giveUp.abort();
  await expect(waiting).rejects.toThrow('aborted');
  worker.send('release');
  await worker.exited;
  const [wait] = spansOf('wait night');
  expect(wait?.attributes).toMatchObject({
    'holdfast.holder.process': `the night shift ${hostname()}:${worker.pid}`,
    'error.type': 'aborted',
  });
  expect(wait).toMatchObject({ status: { code: SpanStatusCode.ERROR }, links: [] });
});

test('the wait of a try that skips is no error', async () => {
  await using _ = await other.holdfast.lock('taken').acquire();
  await under(() => here.holdfast.lock('taken').tryAcquire({ waitMs: 300 }));
  expect(recorded.getFinishedSpans().find(({ name }) => name === 'wait taken')).toMatchObject({
    attributes: { 'error.type': 'skipped' },
    status: { code: SpanStatusCode.UNSET },
  });
});

test('traces semaphores and read-write locks, but only inside a recording span', async () => {
  const semaphore = here.holdfast.semaphore('api', { limit: 1 });
  const book = here.holdfast.readWrite('book');
  for (const one of [semaphore, book.write]) {
    const held = await one.acquire();
    await under(async () => {
      const waiting = one.acquire();
      await eventually(() => started.at(-1)?.attributes['holdfast.holder.token'] === held.fencingToken);
      await held.release();
      await (await waiting).release();
    });
  }
  expect(recorded.getFinishedSpans().map((one) => one.name)).toEqual([
    ...['wait api', 'hold api', 'the caller'],
    ...['wait book', 'hold book', 'the caller'],
  ]);
});

test('records nothing new after stop(), but still decrements the gauge for earlier leases', async () => {
  await using own = await open(server.port);
  const stop = instrument(own.holdfast, { meterProvider, tracerProvider });
  expect(instrument(own.holdfast)).toBe(stop);
  const lease = await own.holdfast.lock('stopped').acquire();
  stop();
  await lease.release();
  await own.holdfast.lock('stopped').use(() => {});
  const seen = await scrape();
  expect(seen.get('holdfast_hold_duration_count{holdfast_template="stopped"}')).toBe(1);
  expect(seen.get('holdfast_leases{holdfast_template="stopped"}')).toBe(0);
});

test('rejects invalid arguments', () => {
  expect(() => instrument({} as never)).toThrow(/new Holdfast/);
  for (const options of [
    { meter: meterProvider },
    { meterProvider: tracerProvider },
    { tracerProvider: false },
  ])
    expect(() => instrument(here.holdfast, options as never)).toThrow(Object.keys(options)[0]);
});
