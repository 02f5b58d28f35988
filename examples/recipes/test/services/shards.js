import { workOnShards } from '../../src/shards.js';

/** `PLANS` has the shards whose work does not run until the test makes it fail. */
export default ({ holdfast, stopping, work }) => {
  const plans = JSON.parse(process.env.PLANS ?? '{}');
  const plan = { until: 'fail', throws: 'the shard failed' };
  void workOnShards(
    holdfast,
    ({ slot }, signal) => work(`shard ${slot}`, plans[slot] ?? plan, signal),
    stopping,
  );
  return {};
};
