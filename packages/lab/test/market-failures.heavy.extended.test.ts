import { expect, test } from 'vitest';
import { descendantsOf, eventually } from '../../testkit/src/index.ts';
import { runMarket } from '../src/market/market.ts';

test('a cell whose worker dies is reported, and the cells before and after it are kept', async () => {
  const killWorker = async () => {
    const find = () => descendantsOf(process.pid).find(({ command }) => command.includes('market/worker.js'));
    process.kill((await eventually(find)).pid, 'SIGKILL');
  };
  const { cells, failures } = await runMarket({
    seconds: 0.3,
    loads: [{ listers: 1, buyers: 1 }],
    strategies: ['watch', 'chapter-item', 'holdfast-item'],
    onProgress: ({ done }) => void (done === 1 && killWorker()),
  });
  expect(cells.map(({ way }) => way)).toEqual(['watch', 'holdfast-item']);
  expect(failures).toMatchObject([
    { way: 'chapter-item', reason: expect.stringMatching(/^a worker failed to (start|finish): .*SIGKILL/) },
  ]);
});
