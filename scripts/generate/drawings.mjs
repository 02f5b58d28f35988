// Writes packages/review/drawings.json: for each bug, a diagram of the shortest failing interleaving that the
// lab finds on a real server. Run it after a change to the lab's steps or drawings: npm run build && node
// scripts/generate/drawings.mjs
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runToEnd } from '../../examples/common/dist/index.js';
import { ownServer } from '../../packages/lab/dist/cli/server.js';
import { explore } from '../../packages/lab/dist/explore/explore.js';
import { diagram } from '../../packages/lab/dist/report/diagram.js';
import { diagramLegend } from '../../packages/lab/dist/report/diagram-legend.js';
import { scenarioReport } from '../../packages/lab/dist/report/report.js';
import { rowsOf } from '../../packages/lab/dist/report/sequence.js';
import { STYLE } from '../../packages/lab/dist/report/style.js';
import { steps } from '../../packages/lab/dist/steps/index.js';
import { RULES } from '../../packages/review/dist/rules/rules.js';

const FILE = fileURLToPath(new URL('../../packages/review/drawings.json', import.meta.url));

await runToEnd(async (cleanup) => {
  const { label, connections } = await ownServer(cleanup);
  const drawings = {};
  const wanted = Object.entries(RULES).flatMap(([fault, rule]) =>
    [rule, ...Object.values(rule.variants ?? {})].flatMap(({ shown }) => (shown ? [[fault, shown]] : [])),
  );
  for (const [fault, shown] of wanted) {
    const scenario = steps
      .find(({ id }) => id === shown.step)
      ?.scenarios.find(({ name }) => name === shown.scenario);
    if (scenario === undefined) throw new Error(`the lab's step ${shown.step} has no “${shown.scenario}”`);
    const found = scenarioReport(await explore(scenario, connections, { seed: 1, maxOrders: 1_500 }));
    if (found.shown === undefined) throw new Error(`“${shown.scenario}” has no failing interleaving`);
    const { about, orders, bad } = found;
    const svg = String(diagram(found, rowsOf(found, found.shown)));
    drawings[`${fault}: ${shown.scenario}`] = { about, why: found.shown.why, orders, bad, svg };
  }
  const output = { server: label, style: STYLE, key: String(diagramLegend()), drawings };
  writeFileSync(FILE, `${JSON.stringify(output, null, 2)}\n`);
  return 0;
});
