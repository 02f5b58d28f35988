/** Long outages of a server that its clients reach through a bottleneck. */
import { setTimeout as sleep } from 'node:timers/promises';
import { prepareSlowRestart, type RedisProcess } from '@holdfast/testkit';
import type { Bottleneck } from '../harness/bottleneck.ts';

export interface Service {
  readonly bottleneck: Bottleneck;
  readonly primary: RedisProcess;
  readonly replica: RedisProcess;
}

/** Resolves when the outage is over. */
export type Outage = (service: Service, forMs: number) => Promise<void>;

export const stall: Outage = ({ bottleneck }, forMs) => bottleneck.stall(forMs);

export const lostConnection: Outage = async ({ bottleneck }, forMs) => {
  bottleneck.close();
  await sleep(forMs);
  await bottleneck.open();
};

/** As in a hosted service: the primary falls silent, and later its address leads to the promoted replica. */
export const failover: Outage = async ({ bottleneck, primary, replica }, forMs) => {
  primary.stop();
  await sleep(forMs);
  await replica.command('REPLICAOF', 'NO', 'ONE');
  bottleneck.close();
  await primary.kill9();
  bottleneck.targetPort = replica.port;
  await bottleneck.open();
};

/**
 * The server crashes, and then loads its data. A refusal costs it next to nothing, so the bottleneck must not
 * delay one: clients would take that for a slow server. The limit returns just before the data is loaded.
 */
export const restart: Outage = async ({ bottleneck, primary }, forMs) => {
  const crashAndLoad = await prepareSlowRestart(primary, forMs);
  await Promise.all([bottleneck.liftLimit(forMs), crashAndLoad()]);
};
