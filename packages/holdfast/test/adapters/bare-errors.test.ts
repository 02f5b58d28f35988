import { expect, test } from 'vitest';
import { recogniseClient } from '../../src/clients/recognise.ts';
import { classify } from '../../src/failure/classify.ts';
import { type ClientName, clients } from '../suites/clients.ts';
import { sharedServer } from '../suites/shared-server.ts';

const server = sharedServer();

test.each(Object.keys(clients) as ClientName[])(
  '%s: an error without a known code is a refusal',
  async (kind) => {
    const { client, end } = await clients[kind]({ port: server.port });
    const adapter = recogniseClient(client);
    const failureOf = (text: string) =>
      adapter
        .send({ name: 'EVAL', head: ['return { err = ARGV[1] }', '0'], keys: [], tail: [text] })
        .catch(classify);
    const texts = ['This command is not allowed from scripts', 'QUOTA used up', 'upstream failure'];
    const failures = await Promise.all(texts.map(failureOf));
    adapter.detach();
    await end();
    expect(failures).toEqual([
      { kind: 'refused', word: 'ERR' },
      { kind: 'refused', word: 'ERR' },
      // A proxy has lost the server, which may have run the command.
      { kind: 'unreachable', word: '' },
    ]);
  },
);
