import { once } from 'node:events';
import express from 'express';
import { locked } from 'holdfast/express';
import { inMaintenance, requestLock } from '../../src/maintenance.js';

export default async ({ holdfast, work }) => {
  const route = locked(
    () => requestLock(holdfast),
    (req, res, { signal }) => work('request', req.body, signal).then(() => res.end()),
  );
  const server = express().post('/', express.json(), route).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: () => `http://127.0.0.1:${server.address().port}/`,
    maintain: (plan) => inMaintenance(holdfast, (signal) => work('job', plan, signal)),
  };
};
