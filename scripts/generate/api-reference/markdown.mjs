// Renders the pages of the API reference as Markdown that GitHub, an editor and the site can all show.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { INTRODUCTION } from './contents.mjs';

/** @import { Code, Member, Section } from './model.mjs' */

const NOTICE = '<!-- Generated from the doc comments by npm run generate. Do not edit. -->';

const BIOME = fileURLToPath(new URL('../../../node_modules/.bin/biome', import.meta.url));
const EXAMPLE = /(?<=^Example:\n\n```ts\n).*?(?=\n```$)/gms;
const SEPARATOR = '\n\n// next example\n\n';

/** Formats a page's examples to the site's 80 columns. One call does all, since Biome is slow to start. */
function withNarrowExamples(page) {
  const input = page.match(EXAMPLE)?.join(SEPARATOR) ?? '';
  if (!/.{81}/.test(input)) return page;
  const args = ['format', '--line-width=80', '--stdin-file-path=examples.ts'];
  const examples = execFileSync(BIOME, args, { input, encoding: 'utf8' }).trimEnd().split(SEPARATOR);
  return page.replace(EXAMPLE, () => examples.shift());
}

const fenced = (text) => `\`\`\`ts\n${text}\n\`\`\``;
const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');
const pageText = (title, blocks) =>
  withNarrowExamples(`${[`# ${title}`, NOTICE, ...blocks].filter(Boolean).join('\n\n')}\n`).replace(
    /^(- .*)\n\n(?=- )/gm,
    '$1\n',
  );
/** Leaves out what every optional or read-only property repeats. */
const onOneLine = (type) =>
  type
    .replace(/readonly (?=\w+\??:)/g, '')
    .replace(/;\s*}/g, ' }')
    .replace(/\s+/g, ' ');

/** Exports of the same name on one page are told apart by their entry points. */
function titleOf({ name, exports }, sections) {
  const isShared = sections.filter((other) => other.name === name && other.exports.length > 0).length > 1;
  return isShared && exports[0] ? `${name} (${exports[0].entry.replace('holdfast/', '')})` : name;
}

/**
 * Gives each section and method a heading that is unique on its page. A method that two classes share is
 * explained under the first.
 * @returns {Map<object, { file: string, heading: string, owner: Section }>} by declaration or by method node
 */
function placesOf(pages) {
  const places = new Map();
  for (const { file, title, sections } of pages) {
    const taken = new Set([anchorOf(title)]);
    function place(key, owner, ...candidates) {
      const heading = candidates.find((one) => !taken.has(anchorOf(one)));
      if (!heading) throw new Error(`docs/api/${file}: two headings have the anchor of ${candidates[0]}`);
      taken.add(anchorOf(heading));
      places.set(key, { file, heading, owner });
    }
    for (const section of sections) {
      const { declaration, name, kind, members } = section;
      place(declaration, section, titleOf(section, sections), `${name} (${kind})`);
      for (const method of members.filter(({ isMethod, node }) => isMethod && !places.has(node))) {
        const member = `${name}.${method.name}`.replace('.[', '[');
        place(method.node, section, method.name === 'constructor' ? `new ${name}` : member);
      }
    }
  }
  return places;
}

/** The first heading of a page of the manual. */
const titleOfPage = (page) =>
  /^# (.*)/m.exec(readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8'))[1];

/** The functions that link from the page `file`. */
function linksFrom(file, pages, places) {
  function link(text, key) {
    const place = places.get(key);
    return `[\`${text}\`](${place.file === file ? '' : place.file}#${anchorOf(place.heading)})`;
  }
  // A name in a comment means an export on this page, or else one of the main entry.
  const named = new Map(
    [
      ...pages.flatMap(({ sections }) => sections.filter(({ exports }) => exports[0]?.entry === 'holdfast')),
      ...pages.filter((page) => page.file === file).flatMap(({ sections }) => sections.toReversed()),
    ].flatMap(({ name, declaration, members }) => [
      [name, declaration],
      ...members.map(({ name: member, node }) => [
        `${name}.${member}`,
        places.has(node) ? node : declaration,
      ]),
    ]),
  );

  /** Links the first mention of each export, method and page of the manual. */
  function prose({ blocks }, self) {
    const linked = new Set([self]);
    return blocks.map((block) =>
      block.replace(/`([^`]+)`|\bdocs\/([\w/-]+\.md)/g, (text, code, page) => {
        if (page) return `[${titleOfPage(page)}](../${page})`;
        const key = named.get(code.replace(/\(\)$/, '').replace(/^(holdfast|lease)\./, capitalised));
        if (!key || linked.has(key)) return text;
        linked.add(key);
        return link(code, key);
      }),
    );
  }

  /** @type {(code: Code, self: object) => object[]} */
  const known = ({ types }, self) => [...new Set(types)].filter((type) => type !== self && places.has(type));
  /** A code block cannot contain links, so they follow it. */
  const typeList = (types) =>
    types.length > 0 ? `Types: ${types.map((type) => link(type.name, type)).join(', ')}.` : '';

  return { link, prose, known, typeList };
}

const capitalised = (word) => word[0].toUpperCase() + word.slice(1);
const examplesOf = ({ examples }) => examples.flatMap((code) => ['Example:', fenced(code)]);

/** @type {(section: Section) => string} */
function originOf({ name, kind, exports }) {
  if (exports.length === 0) return `*This ${kind} appears in signatures, but is not exported.*`;
  const entries = new Set(exports.map(({ entry }) => `\`${entry}\``));
  const aliases = exports.filter((one) => one.name !== name).map((one) => `\`${one.name}\``);
  const also = aliases.length > 0 ? `, also as ${aliases.join(' and ')}` : '';
  const isTypeOnly = kind === 'class' && exports.every(({ isType }) => isType);
  const how = isTypeOnly ? ' as a type only. Use `import type`; there is no class to construct or stub' : '';
  return `*${capitalised(kind)}, exported by ${[...entries].join(' and ')}${also}${how}.*`;
}

/** @type {(section: Section, places: Map, links: ReturnType<typeof linksFrom>) => string[]} */
function sectionBlocks(section, places, { link, prose, known, typeList }) {
  const { declaration, doc, code, bases, members } = section;
  const signature = (one) => [fenced(one.text), typeList(known(one, declaration))];
  const isLink = (one) => known(one, declaration).length === 1 && !one.text.includes('{');
  const inline = (one) =>
    isLink(one) ? link(onOneLine(one.text), known(one, declaration)[0]) : `\`${onOneLine(one.text)}\``;

  /** @type {(member: Member) => string} */
  function property({ name, node, code: type, doc: comment }) {
    const text = node.optional ? type.text.replace(/ \| undefined$/, '') : type.text;
    const label = `${node.static ? 'static ' : ''}${name}${node.optional ? '?' : ''}`;
    const types = isLink(type) ? [] : known(type, declaration);
    const about = [...prose(comment, declaration), typeList(types)].filter(Boolean);
    return `- **\`${label}\`** (${inline({ ...type, text })})${about.length > 0 ? ': ' : ''}${about.join(' ')}`;
  }

  /** @type {(member: Member) => string[]} */
  const method = (member) => [
    `### ${places.get(member.node).heading}`,
    ...signature(member.code),
    ...prose(member.doc, member.node),
    ...examplesOf(member.doc),
  ];

  const properties = members.filter(({ isMethod }) => !isMethod);
  const methods = members.filter(({ isMethod }) => isMethod);
  const own = methods.filter(({ node }) => places.get(node).owner === section);
  const hasOverview = methods.length > 3 || own.length < methods.length;
  return [
    `## ${places.get(declaration).heading}`,
    [originOf(section), ...bases.map((base) => `It extends ${inline(base)}.`)].join(' '),
    ...(code ? signature(code) : []),
    ...prose(doc, declaration),
    ...examplesOf(doc),
    properties.length > 0 && 'Properties:',
    ...properties.map(property),
    hasOverview && `Methods: ${methods.map(({ name, node }) => link(name, node)).join(', ')}.`,
    ...own.flatMap(method),
  ];
}

const contentsOf = ({ sections }, { link }) =>
  sections
    .filter(({ exports }) => exports.length > 0)
    .map((section) => link(titleOf(section, sections), section.declaration))
    .join(', ');

/** @type {(pages: object[]) => Map<string, string>} The text of each file. */
export function toMarkdown(pages) {
  const places = placesOf(pages);
  const fromIndex = linksFrom('README.md', pages, places);
  const index = pageText('API reference', [
    INTRODUCTION,
    '## Pages',
    ...pages.map(({ file, title, summary }) => `- [${title}](${file}): ${summary}`),
    '## All exports',
    ...pages.map((page) => `- **${page.title}**: ${contentsOf(page, fromIndex)}`),
  ]);
  const files = new Map([['README.md', index]]);
  for (const page of pages) {
    const links = linksFrom(page.file, pages, places);
    const text = pageText(page.title, [
      `This page of the [API reference](README.md) covers ${page.summary}. ${page.guides}`,
      `Contents: ${contentsOf(page, links)}.`,
      ...page.sections.flatMap((section) => sectionBlocks(section, places, links)),
    ]);
    files.set(page.file, text);
  }
  return files;
}
