/** The example projects in `cases/` and `forms/`. */
import { readdirSync, readFileSync } from 'node:fs';

export type Example = [title: string, files: [path: string, text: string][]];

const read = (folder: string): [name: string, text: string][] => {
  const url = new URL(`${folder}/`, import.meta.url);
  return readdirSync(url)
    .sort()
    .map((name) => [name, readFileSync(new URL(name, url), 'utf8')]);
};

function sections(text: string, heading: RegExp): [name: string, body: string][] {
  return text
    .split(heading)
    .slice(1)
    .map((part) => [part.slice(0, part.indexOf('\n')), part.slice(part.indexOf('\n') + 1)]);
}

export const cases = (): Example[] => read('cases').map((file) => [file[0], [file]]);

/** By file. Their lines still have the marks that `forms.extended.test.ts` describes. */
export const forms = (): [name: string, Example[]][] =>
  read('forms').map(([name, text]) => [
    name,
    sections(text, /^=== /m).map(([title, project]) => [title, sections(project, /^--- /m)]),
  ]);

export const MARK = / +<- (.*)$/;

export const withoutMarks = (text: string): string => text.replace(new RegExp(MARK, 'gm'), '');
