// @module-tag nightly
/**
 * The manual's alerting rules in a real Prometheus, where a minute lasts two seconds. Each scenario is a job
 * with its own server and processes. It checks all alerts that have ever fired for that job.
 */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  eventually,
  freePort,
  hasPrometheus,
  type Prometheus,
  type RedisProcess,
  startPrometheus,
  startServer,
  startWorker,
  type Worker,
} from '../../../testkit/src/index.ts';
import type { HoldfastOptions } from '../../src/index.ts';
import { PATIENT } from '../suites/timeouts.ts';

const PAGE = new URL('../../../../docs/operations/telemetry.md', import.meta.url);
const SERVICE = new URL('../behaviour/programs/scraped.mjs', import.meta.url);
const SECONDS = { m: 2, h: 120 };
/** More evaluations than the longest `for` takes. */
const QUIET_EVALUATIONS = 25;
const [LOST, FAILING, TIMING_OUT, NODE_FAILING] = [
  'HoldfastLeasesLost',
  'HoldfastRedisFailing',
  'HoldfastCallersTimingOut',
  'HoldfastNodeFailing',
];
const NODES = 'holdfast_quorum_failing_nodes';

const ports = new Map<string, number[]>();
let prometheus: Prometheus;

function scaledRules(): string {
  const [, rules = ''] = /```yaml\n(.*?)```/s.exec(readFileSync(PAGE, 'utf8')) ?? [];
  return rules.replace(/\b(\d+)([mh])\b/g, (_, count, unit: 'm' | 'h') => `${count * SECONDS[unit]}s`);
}

async function act(worker: Worker, ...actions: string[]): Promise<void> {
  for (const action of actions) {
    worker.send(action);
    await worker.waitFor((message) => message === action);
  }
}

class Job implements AsyncDisposable {
  private readonly workers: Worker[] = [];
  private readonly furtherNodes: RedisProcess[] = [];
  private ownPrometheus: Prometheus | undefined;

  constructor(
    private readonly name: string,
    readonly server: RedisProcess,
  ) {}

  async start(actions: string[], options?: Partial<HoldfastOptions>): Promise<Worker> {
    const port = ports.get(this.name)?.[this.workers.length];
    const redisPorts = [this.server, ...this.furtherNodes].map((node) => node.port);
    const config = { redisPorts, port, options: { ...PATIENT, ...options } };
    const worker = startWorker(SERVICE, { args: [JSON.stringify(config)] });
    this.workers.push(worker);
    await worker.waitFor((message) => message === 'started');
    await act(worker, ...actions);
    return worker;
  }

  /** From then on, new processes lock on three nodes, of which `server` is the first. */
  async useQuorum(): Promise<RedisProcess[]> {
    for (let i = 0; i < 2; i++) this.furtherNodes.push(await startServer());
    return [this.server, ...this.furtherNodes];
  }

  /** From then on, the queries go to a Prometheus that has no history. */
  async replacePrometheus(): Promise<void> {
    const targets = new Map([...ports].filter(([name]) => name === this.name));
    this.ownPrometheus = await startPrometheus(scaledRules(), targets);
  }

  /** From then on, a new series of losses counts in full. */
  untilPrometheusIsOld(): Promise<void> {
    return this.until(`up offset ${10 * SECONDS.m}s`);
  }

  /** Resolves when the expression has a result for this job. */
  async until(expression: string): Promise<void> {
    await eventually(async () => (await this.query(expression)).length > 0, {
      what: expression,
      withinMs: 120_000,
      everyMs: 500,
    });
  }

  untilFiring(alert: string): Promise<void> {
    return this.until(`ALERTS{alertname="${alert}",alertstate="firing"}`);
  }

  untilNodesAreHealthy(): Promise<void> {
    return this.until(`${NODES} == 0 unless on (job) ALERTS`);
  }

  /** From then on, only `increase()` can see a change. */
  untilSeriesAreOld(): Promise<void> {
    return this.until(`holdfast_losses_total{holdfast_template="order:*"} offset ${5 * SECONDS.m}s`);
  }

  /** Resolves when a rule would have fired, if it counted this series. */
  outlast(errorType: string): Promise<void> {
    return this.until(
      `count_over_time(holdfast:failures:increase5m{error_type="${errorType}"}[1h]) > ${QUIET_EVALUATIONS}`,
    );
  }

  async fired(): Promise<unknown[]> {
    const alerts = await this.query(
      'count by (job, alertname) (count_over_time(ALERTS{alertstate="firing"}[1h]))',
    );
    return alerts.map(({ alertname }) => alertname).sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.workers.map((worker) => worker.kill9()));
    await Promise.all(this.furtherNodes.map((node) => node[Symbol.asyncDispose]()));
    await this.ownPrometheus?.[Symbol.asyncDispose]();
  }

  private async query(expression: string): Promise<Record<string, string>[]> {
    return (await (this.ownPrometheus ?? prometheus).query(expression)).filter(
      ({ job }) => job === this.name,
    );
  }
}

function scenario(name: string, alerts: string[], run: (job: Job) => Promise<void>): void {
  ports.set(name, []);
  test.concurrent(`${name} fires ${alerts.join() || 'nothing'}`, { timeout: 300_000 }, async () => {
    await using server = await startServer();
    await using job = new Job(name, server);
    await run(job);
    for (const alert of alerts)
      await job.until(`count_over_time(ALERTS{alertname="${alert}",alertstate="firing"}[1h])`);
    expect(await job.fired()).toEqual(alerts);
  });
}

describe.skipIf(!hasPrometheus())('in Prometheus (apt-get install prometheus)', () => {
  beforeAll(async () => {
    for (const ofJob of ports.values()) ofJob.push(await freePort(), await freePort());
    prometheus = await startPrometheus(scaledRules(), ports);
  });
  afterAll(() => prometheus?.[Symbol.asyncDispose]());

  scenario('an overload', [TIMING_OUT], async (job) => {
    await job.start(['listen', 'succeed', 'overload']);
  });

  scenario('one burst of timeouts', [], async (job) => {
    await job.start(['hold', 'burst', 'listen']);
    await job.until('count_over_time(ALERTS{alertstate="pending"}[1h])');
    await job.outlast('timeout');
  });

  scenario('a busy service with scheduled jobs that skip', [], async (job) => {
    await job.start(['listen', 'serve', 'schedule']);
    await job.start(['listen', 'serve', 'schedule']);
    await job.until('holdfast_handoffs_total > 100');
    await job.outlast('contended');
  });

  scenario('a rolling deployment', [], async (job) => {
    const actions = ['listen', 'serve', 'lead', 'longJob'];
    const old = await job.start(actions);
    await job.until('holdfast_leases > 0');
    await job.start(actions);
    await act(old, 'shutDown');
    await job.until('holdfast_losses_total{error_type="closed"} > 0');
    await job.outlast('shutdown');
    await old.kill9();
    await job.until('up == 0');
  });

  scenario('the first stall of a process', [LOST], async (job) => {
    const service = await job.start(['listen', 'succeed']);
    await job.untilSeriesAreOld();
    expect(await job.fired()).toEqual([]);
    await act(service, 'stall');
  });

  scenario('a stopped Redis', [FAILING], async (job) => {
    const service = await job.start(['listen', 'succeed']);
    await job.untilSeriesAreOld();
    expect(await job.fired()).toEqual([]);
    await job.server.kill9();
    await act(service, 'burst');
  });

  scenario('a stall before the first scrape, for one window,', [LOST], async (job) => {
    await job.untilPrometheusIsOld();
    await job.start(['stall', 'listen']);
    await job.until('count_over_time(ALERTS[1h]) unless ALERTS');
  });

  scenario('an outage before the first scrape', [FAILING], async (job) => {
    await job.server.kill9();
    await job.start(['burst', 'listen']);
  });

  scenario('a stall and an outage in a group that did not start at 0', [LOST, FAILING], async (job) => {
    const service = await job.start(['useTenGroups', 'succeed', 'listen']);
    await job.untilPrometheusIsOld();
    await job.until(
      'holdfast_leases{holdfast_template="order:*"} unless on (job, holdfast_template) holdfast_losses_total',
    );
    await act(service, 'stall');
    await job.server.kill9();
    await act(service, 'burst');
  });

  scenario('an old loss that a new Prometheus finds', [], async (job) => {
    await job.start(['stall', 'listen']);
    await job.replacePrometheus();
    await job.until(`holdfast_losses_total offset ${12 * SECONDS.m}s > 0`);
  });

  scenario('a start during an outage, beside a new Prometheus,', [FAILING], async (job) => {
    await job.server.kill9();
    await job.start(['burst', 'listen']);
    await job.replacePrometheus();
  });

  scenario('a start during an outage, with short signals,', [FAILING], async (job) => {
    await job.server.kill9();
    await job.start(['listen', 'serveWithSignals']);
  });

  scenario('a standby that starts during an outage', [FAILING], async (job) => {
    await job.server.kill9();
    await job.start(['listen', 'lead'], { commandTimeoutMs: 500 });
  });

  scenario('a frozen Redis whose callers have short signals', [FAILING], async (job) => {
    const service = await job.start(['listen', 'succeed']);
    job.server.stop();
    await act(service, 'serveWithSignals');
  });

  scenario('a node that is down, until it is back,', [NODE_FAILING], async (job) => {
    await job.useQuorum();
    await job.start(['listen', 'succeed', 'serveFreeLocks']);
    await job.untilNodesAreHealthy();
    await job.server.kill9();
    await job.untilFiring(NODE_FAILING);
    await job.server.start();
    await job.untilNodesAreHealthy();
  });

  scenario('a node that is full, until it has room,', [NODE_FAILING], async (job) => {
    await job.useQuorum();
    await job.start(['listen', 'succeed', 'serveFreeLocks']);
    await job.server.command('CONFIG', 'SET', 'maxmemory', 1);
    await job.untilFiring(NODE_FAILING);
    await job.server.command('CONFIG', 'SET', 'maxmemory', 0);
    await job.untilNodesAreHealthy();
  });

  scenario('a full node, until an idle process forgets it,', [NODE_FAILING], async (job) => {
    await job.useQuorum();
    const service = await job.start(['listen', 'succeed', 'serveFreeLocks']);
    await job.server.command('CONFIG', 'SET', 'maxmemory', 1);
    await job.until(`${NODES} == 1`);
    await act(service, 'rest');
    await job.untilFiring(NODE_FAILING);
    await job.server.command('CONFIG', 'SET', 'maxmemory', 0);
    await act(service, 'skipFiveMinutes');
    await job.untilNodesAreHealthy();
  });

  scenario('a rolling restart of the nodes', [], async (job) => {
    const nodes = await job.useQuorum();
    await job.start(['listen', 'succeed', 'serveFreeLocks']);
    for (const node of nodes) {
      await node.kill9();
      await job.until('ALERTS{alertstate="pending"}');
      await node.start();
      await job.untilNodesAreHealthy();
    }
  });
});
