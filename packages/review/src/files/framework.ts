/** Tells from a file's text which library its `cache` may come from. */
import type { Source } from './load.ts';

/** Django's and Laravel's are by far the most common, so they are assumed unless the file suggests another. */
export function mayUseFrameworkCache({ language, text }: Source): boolean {
  if (language === 'python')
    return (
      /django(\.core\.cache|_redis)/.test(text) ||
      !/^\s*(import|from) \w*(redis|valkey|flask|cachelib|werkzeug|memcache)/m.test(text)
    );
  return language === 'php' && /Illuminate\\|\bCache::|(?<![\w>])cache\(\)/.test(text);
}
