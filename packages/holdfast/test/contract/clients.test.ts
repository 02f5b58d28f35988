import { describe, test } from 'vitest';
import { serverBackend, sharedServer } from '../suites/backends.ts';
import { type ClientName, clients } from '../suites/clients.ts';
import { contract } from '../suites/contract.ts';
import { glide } from '../suites/glide.ts';
import { sampledTierOf } from '../suites/tiers.ts';

const server = sharedServer();
for (const name of Object.keys(clients) as ClientName[])
  describe('one server', sampledTierOf(name), () => contract(name, () => serverBackend(name, server())));

if (!glide) test.skip('NOT RUN: GLIDE does not load here', () => {});
