#!/usr/bin/env node
/** The program `holdfast-lab`. */
import { runToEnd } from '@holdfast/example-common';
import type { Market } from './cli/market.ts';
import { cli } from './cli/program.ts';
import { claims, expectations } from './market/expectations.ts';
import { findings } from './market/findings.ts';
import { runMarket } from './market/market.ts';
import { marketLegend, marketTable } from './market/table.ts';
import { steps } from './steps/index.ts';

const market: Market = {
  run: runMarket,
  table: marketTable,
  legend: marketLegend,
  claims,
  expectations,
  findings,
};

await runToEnd((cleanup) => cli(process.argv.slice(2), { steps, market }, cleanup));
