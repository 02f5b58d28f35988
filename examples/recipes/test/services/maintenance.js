import { inMaintenance, unlessInMaintenance } from '../../src/maintenance.js';

export default ({ holdfast, work }) => ({
  request: async (plan) =>
    (await unlessInMaintenance(holdfast, (signal) => work('request', plan, signal))).acquired,
  maintain: (plan) => inMaintenance(holdfast, (signal) => work('job', plan, signal)),
});
