/** A NestJS application, as users write it; the test compiles it with their compiler options. */
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { Holdfast } from 'holdfast';
import { HoldfastModule, Limited, Locked, OncePerTick } from 'holdfast/nestjs';
import { Redis } from 'ioredis';

const report = (message: object) => process.send?.(message);
const redis = new Redis(process.argv[2] ?? '');

/** Returns the number of concurrent calls across all replicas. */
async function inside(key: string, ms: number): Promise<number> {
  const count = await redis.incr(key);
  await new Promise((resolve) => setTimeout(resolve, ms));
  await redis.decr(key);
  return count;
}

@Injectable()
class Invoices {
  private readonly paid = 'inside:invoice';

  constructor(readonly holdfast: Holdfast) {}

  @Locked('invoice:{0.id}')
  async pay(invoice: { id: number }): Promise<number> {
    return await inside(`${this.paid}:${invoice.id}`, 20);
  }

  @Limited((account: string) => `account:${account}`, { limit: 2 })
  async call(account: string): Promise<number> {
    const count = await redis.incr(`inside:${account}`);
    // The first caller waits for the second, so the limit is always reached.
    await redis.incr('entered');
    do await new Promise((resolve) => setTimeout(resolve, 20));
    while (Number(await redis.get('entered')) < 2);
    await redis.decr(`inside:${account}`);
    return count;
  }

  @Locked('slow')
  async slow(): Promise<void> {
    const signalled = new Promise((resolve) => process.once('SIGTERM', resolve));
    report({ slow: 'began' });
    await signalled;
    await new Promise((resolve) => setTimeout(resolve, 300));
    report({ slow: 'ended' });
  }
}

@Injectable()
class Reports {
  @OncePerTick('above', { minHoldMs: 500 })
  @Cron('* * * * * *')
  above(): void {
    report({ above: Date.now() });
  }

  @Cron('* * * * * *')
  @OncePerTick('below', { minHoldMs: 500 })
  below(): void {
    report({ below: Date.now() });
  }
}

@Module({
  imports: [
    ScheduleModule.forRoot(),
    HoldfastModule.forRootAsync({
      useFactory: async () => ({ client: redis, prefix: false, label: 'nest' }),
    }),
  ],
  providers: [Invoices, Reports],
})
class App {}

const app = await NestFactory.createApplicationContext(App, { logger: ['error', 'fatal'] });
app.enableShutdownHooks();
const invoices = app.get(Invoices);
report({ ready: invoices.holdfast instanceof Holdfast });

process.on('message', async (command: 'call' | 'slow') => {
  if (command === 'slow') return await invoices.slow();
  const ids = [1, 1, 1, 2];
  const pays = await Promise.all(ids.map((id) => invoices.pay({ id })));
  const calls = await Promise.all(ids.map(() => invoices.call('a')));
  return report({ pays, calls });
});
