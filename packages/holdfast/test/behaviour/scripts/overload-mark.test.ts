/** The mark of an overload repeats the rule's conditions in TypeScript. This keeps the two in step. */
import { expect, test } from 'vitest';
import { classesGivingUp, isOverloaded } from '../../../src/protocol/overload.ts';
import { A, HOUR, LIVE, NOW, scriptServer } from '../support/scripts.ts';

const { run, command } = scriptServer();
const KEYS = ['main', 'fence', 'queue', 'offers'];
const USUAL = { strikes: 8, forS: 30, agoS: 0, patienceClass: 66, waitedS: [90, 1] };
const id = (n: number) => `hf1-${String(n).padStart(21, '0')}B.one`;

test.each([
  [{}, true],
  [{ strikes: 7 }, false],
  [{ forS: 12 }, false],
  [{ forS: 13 }, true],
  [{ agoS: 199 }, true],
  [{ agoS: 200 }, false],
  [{ patienceClass: 67 }, false],
  [{ waitedS: [49, 1] }, false],
  [{ waitedS: [50, 26] }, false],
  [{ waitedS: [50, 25] }, true],
  [{ waitedS: [125, 1] }, true],
  [{ waitedS: [126, 1] }, false],
  [{ waitedS: [90] }, false],
])('with a patience of 100 s and %j, both the mark and the rule say %s', async (state, expected) => {
  const { strikes, forS, agoS, patienceClass, waitedS } = { ...USUAL, ...state };
  const lastUs = NOW - agoS * 1e6;
  const record = `overload ${patienceClass} ${strikes} ${lastUs - forS * 1e6} ${lastUs} ${100e6} timeout 0`;
  const waiters = waitedS.map((s) => ({ patienceClass: 66, ticket: NOW - s * 1e6 }));
  await run('acquire', KEYS, [A, HOUR, '', '']);
  await command('ZADD', 'offers', `-0.${patienceClass}`, record);
  for (const [i, { ticket }] of waiters.entries())
    await command('ZADD', 'queue', ticket, `${id(i)} 10000 p ${LIVE}`);
  await run('release', KEYS, [A, '', '', '', '', '']);
  const wasOvertaken = (await command('ZSCORE', 'queue', `${id(0)} 10000 p ${LIVE}`)) !== null;
  expect([isOverloaded(classesGivingUp([record, LIVE], NOW), waiters, NOW), wasOvertaken]).toEqual([
    expected,
    expected,
  ]);
});
