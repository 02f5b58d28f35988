/** Search ranking. VitePress sends these functions to the browser as text, so each must be self-contained. */
import type { DefaultTheme } from 'vitepress';

export const search: NonNullable<DefaultTheme.Config['search']> = {
  provider: 'local',
  options: {
    miniSearch: {
      options: {
        // Singular and plural are one term, so that "timeout" is an exact match for the heading "Timeouts".
        processTerm: (term) => term.toLowerCase().replace(/(?<=\w{2}[^s])s$/, ''),
      },
      searchOptions: {
        // Otherwise "Next.js" would find every "next".
        combineWith: 'AND',
        // Allow a typo only in long words, or "stuck" would find "stack".
        fuzzy: (term) => term.length > 5 && 0.2,
        boost: { title: 10, titles: 2, text: 1 },
        boostDocument(id: string, _term, section) {
          // Every export and method in the API reference has a heading, which would outrank the manual's.
          if (/\/api\/[^/]*$/.test(id)) return 0.1;
          if (!/\/docs\/(?!decisions|internals)\w+\/[^/]*$/.test(id)) return 0.5;
          const isPageTitle = (section?.titles as string[] | undefined)?.length === 0;
          return isPageTitle ? 2 : 1;
        },
      },
    },
  },
};
