import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { basename, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../packages/testkit/src/index.ts';
import { type Fleet, SHORT_TTL, startFleet } from './harness/fleet.ts';

const NIGHTLY = { tags: ['extended', 'nightly'] };
const TUS = { 'Tus-Resumable': '1.0.0' };
const chunkAt = (offset: number) => ({
  ...TUS,
  'Upload-Offset': `${offset}`,
  'Content-Type': 'application/offset+octet-stream',
});
const start = (options = {}, constants = {}) =>
  startFleet('tus-locker', { onDemand: '@tus/server', options, constants });

/** Sends half a file to the first replica, and stalls. Returns a function that resumes on the second. */
async function stallUpload(fleet: Fleet): Promise<() => Promise<void>> {
  const [first, second] = await Promise.all(fleet.replicas.map(async (one) => (await one.call('url')).value));
  const created = await fetch(`${first}`, { method: 'POST', headers: { ...TUS, 'Upload-Length': '10' } });
  const id = basename(created.headers.get('location') ?? '');
  const stored = () => readFileSync(join(fleet.folder, 'uploads', id), 'utf8');
  const stalled = request(`${first}/${id}`, {
    method: 'PATCH',
    headers: { ...chunkAt(0), 'Content-Length': 10 },
  });
  onTestFinished(() => void stalled.destroy());
  stalled
    .on('error', () => {})
    .on('socket', (socket) => socket.once('connect', () => socket.pause()))
    .write('01234');
  await eventually(() => stored() === '01234');

  return async () => {
    const head = await fetch(`${second}/${id}`, { method: 'HEAD', headers: TUS });
    expect(head.headers.get('Upload-Offset')).toBe('5');
    stalled.end('stale');
    const rest = await fetch(`${second}/${id}`, { method: 'PATCH', headers: chunkAt(5), body: '56789' });
    expect([rest.status, stored(), fleet.journal.peak()]).toEqual([204, '0123456789', 1]);
  };
}

describe("@tus/server's Locker", { timeout: 360_000 }, () => {
  it('lets another process resume a stalled upload', async () => {
    await using fleet = await start();
    const expectResume = await stallUpload(fleet);
    await expectResume();
  });

  it('ends a stalled upload in a deployment', NIGHTLY, async () => {
    await using fleet = await start();
    const expectResume = await stallUpload(fleet);
    await fleet.replicas[0].terminate();
    expect(await fleet.replicas[0].exited).toEqual({ code: 0, signal: null });
    await expectResume();
  });

  it('resumes after a kill', NIGHTLY, async () => {
    await using fleet = await start(SHORT_TTL);
    const expectResume = await stallUpload(fleet);
    await fleet.replicas[0].kill();
    await expectResume();
  });

  it.for([1_000, 4_000])(
    'ends an upload that has lost its lease before the next one writes (POLL_MS %i)',
    NIGHTLY,
    async (POLL_MS) => {
      await using fleet = await start(SHORT_TTL, { 'on-demand/tus-locker': { POLL_MS } });
      const expectResume = await stallUpload(fleet);
      const heal = await fleet.fault('READONLY');
      await eventually(() => fleet.journal.events('lost').length > 0);
      await heal();
      await expectResume();
    },
  );
});
