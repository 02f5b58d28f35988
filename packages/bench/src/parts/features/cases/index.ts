import type { Case } from '../case.ts';
import { BULLMQ } from './bullmq.ts';
import { CLIENTS } from './clients.ts';
import { COORDINATION } from './coordination.ts';
import { DROP_INS } from './drop-ins.ts';
import { HTTP } from './http.ts';
import { LOCKS } from './locks.ts';
import { NESTJS } from './nestjs.ts';
import { OPENTELEMETRY } from './opentelemetry.ts';
import { RENEWAL } from './renewal.ts';
import { SEMAPHORES } from './semaphores.ts';
import { STREAMS } from './streams.ts';
import { TOOLS } from './tools.ts';
import { TRANSACTIONS } from './transactions.ts';

/** In the order of the table. */
export const CASES: readonly Case[] = [
  ...LOCKS,
  RENEWAL,
  ...SEMAPHORES,
  ...TRANSACTIONS,
  ...COORDINATION,
  ...CLIENTS,
  ...DROP_INS,
  ...HTTP,
  ...STREAMS,
  NESTJS,
  BULLMQ,
  OPENTELEMETRY,
  ...TOOLS,
];
