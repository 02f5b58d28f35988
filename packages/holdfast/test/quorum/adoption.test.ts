import { expect, it } from 'vitest';
import { eventually } from '../../../testkit/src/index.ts';
import { Nodes } from './support/nodes.ts';

it('does not report a lease as gone while an unreachable node may complete its majority', async () => {
  await using nodes = await Nodes.start(3);
  await using one = await nodes.open({ commandTimeoutMs: 3_000 });
  const lease = await one.holdfast.lock('job').acquire();
  await eventually(async () => (await lease.renew()) && (await nodes.values('job')).every(Boolean));
  const text = lease.detach();
  await one.drain();
  await nodes.server(0).command('SET', 'job', 'another');
  await nodes.server(2).kill9();
  await expect(one.holdfast.adopt(text)).rejects.toMatchObject({ name: 'QuorumError' });
});
