/** markdown-it plugins for pages that are written for GitHub. */
import type { MarkdownRenderer } from 'vitepress';
import { type LinkTargets, resolveLink } from '../src/links.ts';

const ALLOWED_HTML = /^\s*<(!--|(a|img|source)\s|\/a>|\/?(br|details|kbd|picture|sub|summary|sup)[\s/>])/;
const FIGURE = /(\d) (?=([µm]?s|min|[kMG]B|%)(?!\w))/g;

/** VitePress compiles each page as a Vue template. This keeps `<placeholder>` and `{{` as text. */
export function githubMarkdown(md: MarkdownRenderer): void {
  md.core.ruler.after('block', 'placeholder-blocks', (state) => {
    state.tokens = state.tokens.flatMap((token) =>
      token.type !== 'html_block' || ALLOWED_HTML.test(token.content)
        ? token
        : [
            new state.Token('paragraph_open', 'p', 1),
            Object.assign(token, { type: 'inline', children: [] }),
            new state.Token('paragraph_close', 'p', -1),
          ],
    );
  });
  md.core.ruler.after('inline', 'placeholders', ({ tokens }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? []))
      if (token.type === 'html_inline' && !ALLOWED_HTML.test(token.content)) token.type = 'text';
  });
  const render = md.renderer.render.bind(md.renderer);
  md.renderer.render = (...args) =>
    render(...args)
      .replaceAll('{{', '&#123;&#123;')
      // Vite would take `src="chart.svg"` for the name of a package.
      .replace(/(<(?:img|source)\b[^>]* (?:src|srcset)=")(?![./]|\w+:)/g, '$1./');
}

/** Points each link at the site or at the repository. A link with neither target becomes plain text. */
export function rewriteLinks(md: MarkdownRenderer, targets: LinkTargets): void {
  md.core.ruler.after('inline', 'rewrite-links', ({ tokens, env }) => {
    let href: string | undefined;
    for (const block of tokens)
      block.children &&= block.children.filter((token) => {
        if (token.type === 'link_open') {
          href = resolveLink(token.attrGet('href') ?? '', env.relativePath, targets);
          token.attrSet('href', href ?? '');
        }
        return !token.type.startsWith('link_') || href !== undefined;
      });
  });
}

/**
 * Gives each table cell its column's name as `data-label`, for narrow screens that hide the header row. A row
 * that has only its first cell filled is the heading of a group, and gets no labels.
 */
export function labelCells(md: MarkdownRenderer): void {
  md.core.ruler.after('inline', 'label-cells', ({ tokens }) => {
    let labels: string[] = [];
    for (const [i, row] of tokens.entries()) {
      if (row.type !== 'tr_open') continue;
      const end = tokens.findIndex(({ type }, at) => at > i && type === 'tr_close');
      const content = tokens.slice(i, end);
      const texts = content.flatMap(({ children }) => children?.map((one) => one.content).join('') ?? []);
      const cells = content.filter(({ type }) => type === 'td_open');
      if (cells.length === 0) labels = texts;
      else if (cells.length > 1 && !texts.slice(1).some(Boolean)) row.attrSet('class', 'group');
      else
        for (const [column, cell] of cells.entries())
          if (labels[column]) cell.attrSet('data-label', labels[column]);
    }
  });
}

/** Keeps a figure such as "2,069 ms" on one line in a table, whose columns can be as narrow as one word. */
export function unbrokenFigures(md: MarkdownRenderer): void {
  md.core.ruler.after('inline', 'unbroken-figures', ({ tokens }) => {
    const cells = tokens.filter((_, i) => tokens[i - 1]?.type === 'td_open');
    for (const token of cells.flatMap(({ children }) => children ?? []))
      if (token.type === 'text') token.content = token.content.replace(FIGURE, '$1\u00a0');
  });
}

/**
 * Lets a link point at the row of an error or warning, as in `errors.html#HOLDFAST_POLLING`. The code may
 * wrap after its prefix, since the longest one would otherwise widen the whole column.
 */
export function anchorCodes(md: MarkdownRenderer): void {
  md.renderer.rules.row_code = (tokens, i) =>
    `<code>${tokens[i]?.content.replace('HOLDFAST_', '$&<wbr>')}</code>`;
  md.core.ruler.after('inline', 'anchor-codes', ({ tokens }) => {
    for (const [i, token] of tokens.entries()) {
      if (token.type !== 'tr_open') continue;
      const code = /^`(\w*HOLDFAST_\w+)`/.exec(tokens[i + 2]?.content ?? '')?.[1];
      const first = tokens[i + 2]?.children?.[0];
      if (!code || !first) continue;
      token.attrSet('id', code);
      first.type = 'row_code';
    }
  });
}

/**
 * Lets a link point at the definition of an option, as in `options.html#option-ttlMs`. That is a row of a
 * reference table whose first column is "option", or a property of an options type in the API reference. If a
 * page defines a name twice, the first one gets the anchor.
 */
export function anchorOptions(md: MarkdownRenderer): void {
  md.core.ruler.after('inline', 'anchor-options', ({ tokens, env }) => {
    if (!/^docs\/(reference|api)\//.test(env.relativePath)) return;
    const anchored = new Set<string>();
    let heading = '';
    let firstColumn = '';
    for (const [i, token] of tokens.entries()) {
      if (token.type === 'heading_open') heading = tokens[i + 1]?.content ?? '';
      if (token.type === 'thead_open') firstColumn = tokens[i + 3]?.content ?? '';
      const isRow = token.type === 'tr_open' && firstColumn === 'option';
      const isProperty = token.type === 'list_item_open' && /^(\w+Options|Settings)$/.test(heading);
      if (!isRow && !isProperty) continue;
      const name = /^[*[]*`(\w+)/.exec(tokens[i + 2]?.content ?? '')?.[1];
      if (name === undefined || anchored.has(name)) continue;
      anchored.add(name);
      token.attrSet('id', `option-${name}`);
    }
  });
}

/** Turns each `mermaid` block into the component that draws it. A block without `accDescr` fails the build. */
export function mermaidDiagrams(md: MarkdownRenderer): void {
  md.core.ruler.push('mermaid-diagrams', ({ tokens, env }) => {
    for (const token of tokens) {
      if (token.type !== 'fence' || token.info !== 'mermaid') continue;
      const [, line, block] = /accDescr(?::(.+)| \{([^}]+)\})/.exec(token.content) ?? [];
      const description = md.utils.escapeHtml(line ?? block ?? '');
      if (!description) throw new Error(`${env.relativePath}: a diagram needs a text alternative (accDescr)`);
      const source = encodeURIComponent(token.content);
      token.type = 'html_block';
      token.content = `<MermaidDiagram encoded-source="${source}">${description}</MermaidDiagram>\n`;
    }
  });
}

/** Shows the text of a comment `<!-- site: … -->`, for links to pages that do not exist on GitHub. */
export function siteOnlyText(md: MarkdownRenderer): void {
  md.core.ruler.before('block', 'site-only-text', (state) => {
    state.src = state.src.replace(/^<!-- site: (.*) -->$/gm, '$1');
  });
}
