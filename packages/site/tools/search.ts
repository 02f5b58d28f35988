/**
 * The search index and its ranking. VitePress sends the functions under `miniSearch` to the browser as text,
 * so each that runs there must be self-contained.
 */
/// <reference lib="dom" />
import type { DefaultTheme } from 'vitepress';
import { KEYWORDS } from './search-keywords.ts';
import { queryTerms } from './search-query.ts';
import { stem } from './search-stem.ts';

/** The row of an error or warning, with the id that `anchorCodes` has given it. */
const CODE_ROW = /<tr id="(\w+)">(.*?)<\/tr>/gs;

/** The index has one entry per heading, so each code's row gets one, at the end of its section. */
function withCodeHeadings(section: string): string {
  const entries = [...section.matchAll(CODE_ROW)].map(
    ([, code, cells]) => `<h3>${code}<a href="#${code}"></a></h3>${cells}`,
  );
  return [section.replace(CODE_ROW, ''), ...entries].join('\n');
}

/** Each option that `anchorOptions` has marked gets an entry for its name. Its text stays in the section. */
function withOptionHeadings(section: string): string {
  const tag = `h${Number(/^<h(\d)/.exec(section)?.[1]) + 1}`;
  const entries = [...section.matchAll(/<(?:tr|li) id="(option-(\w+))"/g)].map(
    // VitePress skips a heading that is followed by nothing at all.
    ([, id, name]) => `<${tag}>${name}<a href="#${id}"></a></${tag}>\n`,
  );
  return section + entries.join('');
}

/** VitePress passes this option on to MiniSearch, although its types leave it out. */
const FIELDS = { fields: ['title', 'titles', 'text', 'keywords'] };

export const search: NonNullable<DefaultTheme.Config['search']> = {
  provider: 'local',
  options: {
    _render: (source, env, md) =>
      md
        .render(source, env)
        .split(/(?=<h\d)/)
        .map(withCodeHeadings)
        .map(withOptionHeadings)
        .join(''),
    miniSearch: {
      options: {
        ...FIELDS,
        // Only the build calls this function.
        extractField: (section, field) =>
          field === 'keywords'
            ? (KEYWORDS[section.id.split(/\/docs\/|\/(?=examples\/)/).at(-1)] ?? '')
            : section[field],
        // A code is a term of its own, besides its words.
        tokenize: (text) => [...text.split(/[\n\r\p{Z}\p{P}]+/u), ...(text.match(/\w*HOLDFAST_\w+/gi) ?? [])],
        // Only the build calls this function. A word keeps its "ing" or "ed" too, so that "runni" finds it.
        processTerm: (term) => [...new Set([stem(term), stem(term, { onlyPlural: true })])],
      },
      searchOptions: {
        tokenize: queryTerms,
        processTerm: stem,
        // A question in the reader's own words rarely has all of them in one section. MiniSearch multiplies a
        // section's score by the number of words that it has.
        combineWith: 'OR',
        // These words are on nearly every page, but rare enough in headings to decide a question by themselves.
        boostTerm: (term, _, terms) =>
          terms.length > 2 && /^(holdfast|lock|redi|hold|use|run|work|how|one)$/.test(term) ? 0.3 : 1,
        // Allow a typo only in long words, or "stuck" would find "stack". Redis's error codes are
        // pasted, not typed, and NOAUTH must not find "OAuth".
        fuzzy: (term) => term.length > 5 && term !== 'noauth' && 0.2,
        // "Holdfast" is the beginning of every error's code.
        prefix: (term) => term !== 'holdfast',
        boost: { title: 5, titles: 2, text: 1, keywords: 6 },
        // MiniSearch passes on only the terms that it has found, so the query comes from the search box. It
        // calls this as a method of these options.
        filter(
          this: { tokenize: typeof queryTerms; processTerm: typeof stem },
          { id, title, queryTerms: found },
        ) {
          const query = document.querySelector<HTMLInputElement>('input[type=search]')?.value ?? '';
          // An option is a result only for its exact name: "retry" is not a search for `retryDelay`, nor
          // "limits" for `limit`.
          if (id.includes('#option-')) return query.replace(/\W/g, '').toLowerCase() === title.toLowerCase();
          // Up to two words are a term and not a question, so all must match: "Next.js" is not every "next".
          if (query.trim().split(/\s+/).length > 2) return true;
          return found.length >= new Set(this.tokenize(query).map((word) => this.processTerm(word))).size;
        },
        boostDocument(id: string, term, section) {
          const query = document.querySelector<HTMLInputElement>('input[type=search]')?.value ?? '';
          // A heading that is typed in full comes first. A single word gains little, because it is also a topic:
          // "semaphore" is not a search for the class of that name. Titles are HTML, so entities are skipped.
          const words = (text: string) => text.toLowerCase().match(/(?<![&#\w])\w+/g) ?? [];
          const typed = words(query);
          const bonus = typed.length > 1 ? 100 : 1.25;
          const heading = typed.join() === words(String(section?.title)).join() ? bonus : 1;
          // Pages for maintainers come after all others. A question finds so many that this would hide them.
          if (/\/(decisions\/|internals\/|spec\/|ARCHITECTURE\.|CONTRIBUTING\.)[^/]*$/.test(id))
            return heading * (query.trim().split(/\s+/).length > 2 ? 0.4 : 1e-6);
          // A code's row comes first for that code, but not for its words, such as "timeout".
          if (/#\w*HOLDFAST_/.test(id)) return term.includes('_') ? 10 : 0.2;
          // An option's definition comes first, and the manual's before that of the API reference.
          if (id.includes('/reference/options.html#option-')) return 1e4;
          if (/\/reference\/[^/]*#option-/.test(id)) return 1e3;
          // A minor option whose name is an ordinary word, such as the dashboard's `release`, must not hide the
          // sections on that topic.
          if (id.includes('#option-')) return /#option-[a-z]+$/.test(id) ? 0.3 : 100;
          // Every export and method in the API reference has a heading, which would outrank the manual's.
          if (/\/api\/[^/]*$/.test(id)) return heading * 0.2;
          if (!/\/(docs|examples)\/\w+\/[^/]*$/.test(id)) return heading * 0.5;
          const isPageTitle = (section?.titles as string[] | undefined)?.length === 0;
          return heading * (isPageTitle ? 2 : 1);
        },
      },
    },
  },
};
