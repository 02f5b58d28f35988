/**
 * The ways in which real code writes a lock, each as a small project of its own.
 *
 * In `forms/*.txt`, `=== title` starts a project and `--- path` a file. `<- lock` marks a line that must be
 * judged, `<- possible` one that must be listed as not understood, and `<- FAULT` a finding. The marks are
 * removed before the review, and nothing else may be reported.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { describe, expect, test } from 'vitest';
import { temporaryFolder } from '../../testkit/src/index.ts';
import { scan } from '../src/scan.ts';
import { forms, MARK, withoutMarks } from './examples.ts';

describe.each(forms())('%s', (_, examples) => {
  test.for(examples)('%s', { timeout: 60_000 }, async ([, files]) => {
    const folder = temporaryFolder();
    const expected = files.flatMap(([path, text]) => {
      const lines = text.split('\n');
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), withoutMarks(text));
      return lines.flatMap(
        (line, i) =>
          MARK.exec(line)?.[1]
            ?.split(' ')
            .map((mark) => `${path}:${i + 1} ${mark}`) ?? [],
      );
    });
    const { findings, inventory, broken } = await scan(files.map(([path]) => join(folder, path)));
    const listed = inventory
      .filter(({ status }) => status !== 'not-a-lock')
      .map((entry) => ({ ...entry, fault: entry.status === 'judged' ? 'lock' : 'possible' }));
    const reported = [...listed, ...findings].map(
      ({ file, line, fault }) => `${relative(folder, file)}:${line} ${fault}`,
    );
    expect(reported.sort()).toEqual(expected.sort());
    expect(broken).toEqual([]);
  });
});
