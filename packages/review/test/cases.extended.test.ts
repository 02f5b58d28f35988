/** Files in nine languages whose bugs were labelled by a language model before the reviewer saw them. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { scan } from '../src/scan.ts';

const at = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const NEAR = 5;

/** True of the same lock, too, but harmless beside the bug on the left. */
const HARMLESS: Readonly<Record<string, readonly string[]>> = {
  'no-expiry': ['no-owner', 'blind-delete', 'compare-then-delete'],
  'no-owner': ['blind-delete', 'compare-then-delete'],
  'client-clock': ['no-expiry', 'no-owner'],
  'breaks-others-lock': ['blind-delete'],
  'ttl-check-never-true': ['blind-renew'],
  'semaphore-leak': ['no-expiry', 'expiry-in-second-step', 'no-owner'],
};

interface Label {
  readonly file: string;
  readonly line: number;
  readonly fault: string;
}

const labels = readFileSync(at('labels.tsv'), 'utf8')
  .trim()
  .split('\n')
  .slice(1)
  .map((row): Label => {
    const [file = '', line, fault = ''] = row.split('\t');
    return { file, line: Number(line), fault };
  });

const same = (one: Label, other: Label) =>
  one.file === other.file && one.fault === other.fault && Math.abs(one.line - other.line) <= NEAR;
const words = ({ file, line, fault }: Label) => `${file}:${line} ${fault}`;

test('finds every labelled bug, and nothing in correct files', async () => {
  const { findings, broken, skipped } = await scan([at('cases')]);
  const found = findings.map(({ file, line, fault }): Label => ({ file: basename(file), line, fault }));
  const missed = labels.filter((label) => label.fault !== 'none' && !found.some((one) => same(one, label)));
  const wrong = found.filter(
    (one) =>
      !labels.some(
        (label) =>
          same(one, label) || (label.file === one.file && HARMLESS[label.fault]?.includes(one.fault)),
      ),
  );
  expect({ missed: missed.map(words), wrong: wrong.map(words) }).toEqual({ missed: [], wrong: [] });
  expect({ broken, skipped: skipped.size }).toEqual({ broken: [], skipped: 0 });
}, 60_000);
