/** The repository's Markdown files that appear on the site, by their path from its root. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

const OUTSIDE_DOCS = [
  'README.md',
  'ARCHITECTURE.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'examples/README.md',
  'packages/bench/results/README.md',
  'packages/lab/README.md',
  'packages/review/README.md',
  'spec/README.md',
];

export function readPages(root: string): Map<string, string> {
  const pages = withIndexPages(readMarkdown(root, 'docs'));
  const examples = readdirSync(join(root, 'examples/recipes'))
    .filter((file) => file.endsWith('.md'))
    .map((file) => `examples/recipes/${file}`);
  for (const file of [...OUTSIDE_DOCS, ...examples]) pages.set(file, readFileSync(join(root, file), 'utf8'));
  return pages;
}

function readMarkdown(root: string, directory: string): Map<string, string> {
  return new Map(
    readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.md'))
      .sort()
      .map((file) => [`${directory}/${file}`, readFileSync(join(root, directory, file), 'utf8')]),
  );
}

/** A directory without a README gets a list of its pages, as on GitHub. */
function withIndexPages(pages: ReadonlyMap<string, string>): Map<string, string> {
  const all = new Map(pages);
  for (const directory of new Set([...pages.keys()].map(posix.dirname))) {
    const index = `${directory}/README.md`;
    if (pages.has(index)) continue;
    const name = posix.basename(directory);
    const items = [...pages]
      .filter(([file]) => posix.dirname(file) === directory)
      .map(([file, text]) => `- [${/^# (.*)/m.exec(text)?.[1] ?? file}](${posix.basename(file)})`);
    all.set(index, `# ${name[0]?.toUpperCase()}${name.slice(1)}\n\n${items.join('\n')}\n`);
  }
  return all;
}
