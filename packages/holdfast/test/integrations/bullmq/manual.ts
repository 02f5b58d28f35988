/** Compiles the files of the manual's BullMQ pages, and runs them as worker processes. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { Queue } from 'bullmq';
import { expect } from 'vitest';
import { eventually, startServer, startWorker } from '../../../../testkit/src/index.ts';
import { type Project, ROOT } from '../support/project.ts';

/**
 * What the pages leave to their reader. An export records its start, and runs until the key `go` exists.
 * `run.js` takes the file with `processorOf`, the URL of the API, and the worker's concurrency.
 */
const COMMON_FILES = {
  'app.ts': `
import { setTimeout as sleep } from 'node:timers/promises';
import { redis } from './connect.ts';
export interface ExportData { tenant: string }
export const connection = { host: '127.0.0.1', port: Number(new URL(process.env.REDIS_URL!).port) };
export const loadPlan = async (tenant: string) => ({ limit: tenant === 'pro' ? 4 : 1, changedAt: new Date(1) });
export async function runExport({ tenant }: ExportData, signal: AbortSignal) {
  signal.throwIfAborted();
  await redis.rpush('started', tenant);
  while (!(await redis.exists('go'))) await sleep(20, undefined, { signal });
}
export const runPreview = ({ tenant }: ExportData) => redis.rpush('started', 'preview of ' + tenant);
export const callApi = ({ tenant }: ExportData, signal: AbortSignal) => fetch(process.argv[3] + tenant, { signal });
export async function send(customer: string, message: { id: string; text: string }, signal: AbortSignal) {
  const response = await fetch(process.argv[3] + customer, { method: 'POST', body: JSON.stringify(message), signal });
  if (!response.ok) throw new Error('refused');
}`,
  'run.ts': `
import { Queue, Worker } from 'bullmq';
import { connection } from './app.ts';
const { processorOf } = await import(process.argv[2]!);
const worker = new Worker('export', processorOf(new Queue('export', { connection }), 1_000), { connection, concurrency: Number(process.argv[4] ?? 100) });
process.on('message', (id: string) => worker.cancelJob(id));`,
};

export const textOf = (page: string): string => readFileSync(join(ROOT, page), 'utf8');

/** The blocks that begin with a file name, by that name. */
export function filesOf(page: string): Record<string, string> {
  const blocks = textOf(page).matchAll(/^```(?:ts|typescript)\n\/\/ (\S+)\n(.*?)^```$/gms);
  return Object.fromEntries(blocks.map(([, file, code]) => [file, code]));
}

export async function compile(
  project: Project,
  page: string,
  ownFiles: Record<string, string>,
): Promise<void> {
  const write = (file: string, text: string) => writeFileSync(join(project.path, file), text);
  const files = { ...filesOf('docs/recipes/README.md'), ...filesOf(page), ...COMMON_FILES, ...ownFiles };
  for (const [file, code] of Object.entries(files)) {
    mkdirSync(dirname(join(project.path, file)), { recursive: true });
    write(file, code);
  }
  write('package.json', '{ "type": "module" }');
  const compilerOptions = {
    ...{ target: 'esnext', module: 'nodenext', strict: true, skipLibCheck: true, types: ['node'] },
    ...{ experimentalDecorators: true, emitDecoratorMetadata: true, rewriteRelativeImportExtensions: true },
  };
  write('tsconfig.json', JSON.stringify({ compilerOptions }));
  const tsc = [join(ROOT, 'node_modules/typescript/bin/tsc'), '-p', project.path];
  expect((await promisify(execFile)(process.execPath, tsc).catch((error) => error)).stdout).toBe('');
}

/** Starts a server, and the file as a process. */
export async function startIn(project: Project, file: string, args: string[]) {
  const stack = new AsyncDisposableStack();
  const server = stack.use(await startServer());
  const queue = new Queue('export', { connection: { host: '127.0.0.1', port: server.port } });
  stack.defer(() => queue.close());
  const run = (one: string) =>
    stack.use(startWorker(join(project.path, one), { args, env: { REDIS_URL: server.url } }));
  const worker = run(file);
  const started = async () => (await server.command('LRANGE', 'started', 0, -1)) as string[];
  return {
    server,
    queue,
    worker,
    run,
    started,
    add: (tenants: string[]) =>
      queue.addBulk(tenants.map((tenant) => ({ name: 'export', data: { tenant } }))),
    /** Waits for these numbers of jobs. Active ones have begun their work. */
    reach: (counts: Record<string, number>) =>
      eventually(
        async () => {
          const now = await queue.getJobCounts();
          expect(now, worker.stderr).toMatchObject(counts);
          return (await started()).length >= Number(now.active) + Number(now.completed);
        },
        { withinMs: 45_000 },
      ),
    async terminate() {
      process.kill(worker.pid, 'SIGTERM');
      expect([await worker.exited, worker.stderr]).toEqual([{ code: 0, signal: null }, '']);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
