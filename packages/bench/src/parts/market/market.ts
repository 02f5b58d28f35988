/** The textbook's marketplace, with a lock per item and with one lock for the whole market. */
import { startServer } from '@holdfast/testkit';
import { type Contender, controlOf, originalId } from '../../libraries/contender.ts';
import { holdfast } from '../../libraries/holdfast.ts';
import { redisSemaphore } from '../../libraries/redis-semaphore.ts';
import { NETWORK_LABELS, startProxy } from '../../link/link.ts';
import { atLeast, type Column, type Part, type Row, ratioOf, type Settings, type Table } from '../../part.ts';
import { inRounds, type Runner, summaryRow } from '../../rounds.ts';
import { script, transact, watch } from './techniques.ts';
import { type Job, Traders } from './traders.ts';

const PER_ROLE = 5;
const WARM_UP: Job = { scope: 'item', network: 'loopback', runMs: 600 };
const BRIEF_MS = 100;
const use: Contender = { ...holdfast, label: 'Holdfast, use()' };

interface Variant extends Job {
  readonly id: string;
  readonly rounds: number;
  /** For the deals of these contenders, divided by those of redis-semaphore. */
  readonly targets: readonly (readonly [Contender, number])[];
}

/**
 * The rounds are short, because the machine's speed drifts within seconds. One lock allows few deals, and its
 * waits take time to show, so its rounds are longer and fewer.
 */
const VARIANTS: readonly Variant[] = [
  {
    id: 'market',
    scope: 'item',
    network: 'loopback',
    runMs: 120,
    rounds: 60,
    targets: [
      [transact, 1.2],
      [use, 1],
    ],
  },
  { id: 'market-lan', scope: 'item', network: 'lan', runMs: 200, rounds: 14, targets: [[transact, 1.8]] },
  { id: 'market-one-lock', scope: 'market', network: 'lan', runMs: 800, rounds: 3, targets: [] },
];

const RATES: readonly Column[] = [
  { id: 'perSecond', label: 'deals/s', digits: 0, better: 'more' },
  { id: 'purchasesPerSecond', label: 'of which purchases', digits: 0, better: 'more' },
];

const SCOPES: Readonly<Record<Job['scope'], Pick<Table, 'title' | 'columns' | 'notes'>>> = {
  item: {
    title: 'a lock per item',
    columns: [
      ...RATES,
      { id: 'clientUs', label: 'client CPU, µs', digits: 0, better: 'less' },
      { id: 'serverUs', label: 'server CPU, µs', digits: 0, better: 'less' },
    ],
    notes: ['Times are per deal.'],
  },
  market: {
    title: 'one lock for the whole market',
    columns: [
      ...RATES,
      { id: 'longestMs', label: 'longest wait, ms', digits: 0, better: 'less' },
      { id: 'jain', label: 'fairness (Jain)', digits: 3, better: 'more' },
    ],
    notes: [
      'The longest wait is the longest time that a trader went without a deal; the end of the round cuts it short. Jain’s index is 1 if all traders made equally many deals.',
    ],
  },
};

function tableOf({ id, scope, network, targets }: Variant, rows: Row[]): Table {
  const { title, columns, notes } = SCOPES[scope];
  const variant = `${title}, ${NETWORK_LABELS[network]}`;
  const aims = targets.map(([ours, target]) =>
    atLeast(
      `${variant}: ${ours.label} / redis-semaphore`,
      ratioOf(rows, ours.id, redisSemaphore.id, 'perSecond'),
      target,
    ),
  );
  return { id, title: `The marketplace, ${variant}`, columns, rows, aims, notes };
}

/** For each contender, the figures of every round by variant. */
async function measure(
  contenders: readonly Contender[],
  { quick, progress }: Settings,
): Promise<Runner<Map<string, Record<string, number>>>[]> {
  const rounds = VARIANTS.flatMap((one) =>
    quick ? { ...one, runMs: BRIEF_MS } : Array.from({ length: one.rounds }, () => one),
  );
  await using proxy = startProxy();
  return await inRounds(
    contenders,
    rounds.length,
    async ({ id: contender, label }, own, warmUpWith) => {
      progress(`warming up ${label}`);
      const server = own(await startServer());
      const traders = own(
        new Traders(server, await proxy.portsTo(server.port), originalId(contender), PER_ROLE),
      );
      // Waiting and the second connection first: V8 would discard code that it had compiled without them.
      await traders.trade({ scope: 'market', network: 'lan', runMs: BRIEF_MS });
      await traders.trade({ scope: 'item', network: 'lan', runMs: BRIEF_MS });
      if (!quick) warmUpWith(async () => (await traders.trade(WARM_UP)).perSecond);
      let round = 0;
      return async () => {
        const { id, scope, network, runMs } = rounds[round++] as Variant;
        if (contender === contenders[0]?.id) progress(`round ${round} of ${rounds.length}`);
        return new Map([[id, await traders.trade({ scope, network, runMs })]]);
      };
    },
    0,
  );
}

export const market: Part = {
  id: 'market',
  what: 'the marketplace, with a lock per item and with one lock',
  async run(settings) {
    const runners = [
      ...(await measure([transact, redisSemaphore, controlOf(transact), use, watch], settings)),
      // It is too far ahead for the machine's drift to matter, and running it afterwards saves memory.
      ...(await measure([script], settings)),
    ];
    return VARIANTS.map((variant) =>
      tableOf(
        variant,
        runners.map((runner) => summaryRow(runner, (round) => round.get(variant.id) ?? {})),
      ),
    );
  },
};
