import { workOnShards } from '../../src/shards.js';

export default ({ holdfast, stopping, work }) => {
  const plan = { until: 'fail', throws: 'the shard failed' };
  void workOnShards(holdfast, ({ slot }, signal) => work(`shard ${slot}`, plan, signal), stopping);
  return {};
};
