/** Client certificates, and the messages for each way in which TLS can fail. */
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  type Certificate,
  eventually,
  freePort,
  type RedisProcess,
  startProxy,
  startServer,
  temporaryFolder,
} from '../../testkit/src/index.ts';
import { makeCertificate } from '../../testkit/src/tls-cert.ts';
import { lineIn, run, start } from './support/cli.ts';

const dir = temporaryFolder();
const stranger = await makeCertificate(dir);
const identity = ({ certFile, keyFile }: Certificate) => ['--cert', certFile, '--key', keyFile];

describe.each(['TLSv1.3', 'TLSv1.2'])('a server that requires a client certificate, with %s', (protocol) => {
  let server: RedisProcess;
  let own: Certificate;
  beforeAll(async () => {
    server = await startServer({ tls: true });
    own = server.tls as Certificate;
    await server.command('CONFIG', 'SET', 'tls-auth-clients', 'yes', 'tls-protocols', protocol);
  });
  afterAll(() => server?.shutdown());
  const ls = (...flags: string[]) => run(server.url, ['ls', ...flags]);

  test('works with --cert and --key', async () => {
    const flags = ['--cacert', own.certFile, ...identity(own)];
    for (const words of [['show', 'job'], ['audit'], ['doctor']])
      expect(await run(server.url, [...words, ...flags])).toMatchObject({ code: 0 });
    expect(await run(server.url, ['run', 'job', ...flags, '--', 'true'])).toMatchObject({ code: 0 });
    expect(await ls('--insecure', ...identity(own))).toMatchObject({ code: 0 });
    const both = join(dir, 'both.pem');
    writeFileSync(both, own.ca + readFileSync(own.keyFile, 'utf8'));
    expect(await ls('--cacert', own.certFile, '--cert', both)).toMatchObject({ code: 0 });
  });

  test('names a missing or rejected client certificate, and the wrong CA', async () => {
    const missing = await ls('--cacert', own.certFile);
    expect(missing).toMatchObject({
      code: 69,
      stderr: expect.stringMatching(/client certificate.*--cert FILE/),
    });
    expect(missing.stderr).not.toContain('--cacert');
    const rejected = await ls('--cacert', own.certFile, ...identity(stranger));
    expect(rejected.stderr).toContain('rejected the client certificate');
    expect((await ls('--cacert', stranger.certFile, ...identity(own))).stderr).toContain(
      'not signed by the CA in the --cacert file',
    );
  });

  test('names the cause for a Cluster URL too', async () => {
    const url = server.url.replace('rediss:', 'rediss-cluster:');
    expect((await run(url, ['ls', ...identity(own)])).stderr).toContain('pass the CA with --cacert');
    expect((await run(url, ['ls', '--cacert', own.certFile])).stderr).toContain('--cert FILE');
  });

  test('blames a --cacert file without a readable certificate, and not the server', async () => {
    const file = join(dir, 'ca');
    const key = readFileSync(own.keyFile, 'utf8');
    for (const content of ['', key, new X509Certificate(own.ca).raw, own.ca.replace(/\n.*\n/, '\n')]) {
      writeFileSync(file, content);
      expect(await ls('--cacert', file, ...identity(own))).toMatchObject({
        code: 69,
        stderr: expect.stringContaining('the --cacert file is not a certificate in PEM format'),
      });
    }
    const trusted = own.ca.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE');
    for (const content of [`# A bundle\n${key}${stranger.ca}${own.ca}`, trusted]) {
      writeFileSync(file, content);
      expect(await ls('--cacert', file, ...identity(own))).toMatchObject({ code: 0 });
    }
  });

  test('refuses unusable files before it connects', async () => {
    for (const [flags, message] of [
      [['--key', own.keyFile], '--key requires --cert'],
      [['--cert', own.certFile], '--cert requires --key'],
      [['--cert', own.keyFile, '--key', own.certFile], 'is not a certificate'],
      [['--cert', own.certFile, '--key', stranger.keyFile], 'does not belong to the certificate'],
      [['--cert', join(dir, 'absent'), '--key', own.keyFile], '--cert: ENOENT'],
      [[...identity(own), '--url', `redis://127.0.0.1:${server.port}`], 'requires a TLS address'],
    ] as const)
      expect(await ls(...flags)).toMatchObject({ code: 64, stderr: expect.stringContaining(message) });
  });
});

test('run survives a TLS error that is followed by a reset', async () => {
  await using server = await startServer({ tls: true });
  await using proxy = await startProxy(server);
  const [started, done] = [join(dir, 'started'), join(dir, 'done')];
  const command = `echo yes > ${started}; until [ -e ${done} ]; do sleep 0.05; done`;
  const args = ['run', 'job', '--insecure', '--ttl', '10m', '--shell', '--', command];
  const job = start(`rediss://127.0.0.1:${proxy.port}`, args);
  await lineIn(started);
  const { accepted } = proxy.stats;
  await proxy.breakLatestTls();
  await eventually(() => proxy.stats.accepted > accepted || job.child.exitCode !== null);
  writeFileSync(done, '');
  expect(await job.ended).toEqual({ code: 0, stdout: '', stderr: '' });
});

test('reaches Sentinels that use TLS, and names their TLS errors', async () => {
  const master = await startServer({ tls: true });
  onTestFinished(() => master.shutdown());
  const own = master.tls as Certificate;
  const files = [
    '--tls-cert-file',
    own.certFile,
    '--tls-key-file',
    own.keyFile,
    '--tls-ca-cert-file',
    own.certFile,
  ];
  const port = await freePort();
  const sentinel = await startServer({
    sentinel: true,
    lines: [`sentinel monitor main 127.0.0.1 ${master.port} 1`],
    args: ['--tls-port', String(port), '--tls-replication', 'yes', ...files],
  });
  onTestFinished(() => sentinel.shutdown());
  const ls = (at: number, ...flags: string[]) =>
    run(`rediss-sentinel://127.0.0.1:${at}/main`, ['ls', ...flags]);
  for (const at of [port, sentinel.port])
    expect(await ls(at, '--cacert', own.certFile, ...identity(own))).toMatchObject({ code: 0 });
  expect((await ls(port)).stderr).toContain('pass the CA with --cacert');
});
