/** What `holdfast doctor` concludes from the version that a server reports. */
import { expect, test } from 'vitest';
import { replication } from '../src/doctor/checks.ts';

const WARNING = 'ignores min-replicas-to-write in scripts';

const rating = (version: string, replicas = '1') =>
  replication(
    {
      info: { role: 'master', connected_slaves: replicas, redis_version: version },
      config: { 'min-replicas-to-write': '1' },
    },
    false,
  );

test.each(['5.0.14', '6.0.0', '6.0.16', '6.2.0', '6.2.6'])('warns of a failover on Redis %s', (version) => {
  expect(rating(version)).toMatchObject({ status: 'warn', means: expect.stringContaining(WARNING) });
});

test.each(['6.0.17', '6.2.7', '6.2.14', '7.0.0', '8.0.2', '10.0.0', 'unstable'])(
  'does not blame Redis %s',
  (version) => {
    expect(rating(version).means).not.toContain(WARNING);
  },
);

test('has nothing to warn of without a replica', () => {
  expect(rating('6.0.16', '0').status).toBe('ok');
});
