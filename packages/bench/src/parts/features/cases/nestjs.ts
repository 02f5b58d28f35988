import type { Case } from '../case.ts';
import { freeMutex, ioredis, newName, PREFIX } from '../sides.ts';

class Billing {
  async pay(_invoice: { readonly id: string }): Promise<void> {}
}

class App {}

export const NESTJS: Case = {
  name: 'NestJS, @Locked',
  peer: 'a Mutex',
  // The decorators are called as functions, since this package is not compiled with `experimentalDecorators`.
  async ours(setup) {
    const { Injectable, Module } = await import('@nestjs/common');
    const { NestFactory } = await import('@nestjs/core');
    const { HoldfastModule, Locked } = await import('holdfast/nestjs');
    const pay = Object.getOwnPropertyDescriptor(Billing.prototype, 'pay') ?? {};
    Object.defineProperty(
      Billing.prototype,
      'pay',
      Locked('invoice:{0.id}')(Billing.prototype, 'pay', pay) ?? pay,
    );
    Injectable()(Billing);
    const holdfast = HoldfastModule.forRoot({ client: await ioredis(setup), prefix: PREFIX });
    Module({ imports: [holdfast], providers: [Billing] })(App);
    const billing = (await NestFactory.createApplicationContext(App, { logger: false })).get(Billing);
    return () => billing.pay({ id: newName() });
  },
  theirs: freeMutex(),
};
