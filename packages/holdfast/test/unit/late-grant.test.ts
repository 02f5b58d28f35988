import { expect, test } from 'vitest';
import { Proposals } from '../../src/store/quorum/proposals.ts';
import { releaseOnAllNodes } from '../../src/store/quorum/release.ts';

test("a quorum releases a node's late grant only after that node has answered the lease's release", async () => {
  const proposals = new Proposals();
  const answers = [0, 1, 2].map(() => Promise.withResolvers<string>());
  const sentTo: number[] = [];
  const release = (node: number) => sentTo.push(node) && answers[node]?.promise;
  const quorum = {
    majority: 2,
    nodes: answers.map(() => ({ stopTracking() {} })),
    stamps: { next: () => 8 },
    nodeDeadline: () => Infinity,
    giveBackLimits: () => ({}),
    broadcast: ({ send }: { send(node: number): Promise<string> }) =>
      Promise.all(answers.map(async (_, i) => ({ state: 'replied', value: await send(i) }))),
  };
  const parts = { quorum, proposals, openBroadcasts: { end() {} }, shortenings: { forget() {} } };
  const args = [parts, { release }, 'hf1-a.b:7', {}, {}, undefined] as unknown;
  const releasing = releaseOnAllNodes(...(args as Parameters<typeof releaseOnAllNodes>));

  proposals.releaseIfFinished('hf1-a.b', 2, 6);
  await new Promise(setImmediate);
  expect(sentTo).toEqual([0, 1, 2]);
  for (const { resolve } of answers) resolve('released');
  expect(await releasing).toBe('released');
  expect(sentTo).toEqual([0, 1, 2, 2]);
});
