/** Tells from a file's text which library its `cache` may come from. */
import type { Language } from '../syntax/code.ts';

export const DJANGO = /\b(from|import) django|django_redis/;
const DJANGO_CACHE = /django(\.core\.cache|_redis)/;
const OTHER_CACHE = /^\s*(import|from) \w*(redis|valkey|flask|cachelib|werkzeug|memcache)/m;
const LARAVEL = /Illuminate\\|\bCache::|(?<![\w>])cache\(\s*[)/]/;

/** Whether it may be Django's or Laravel's. A Django project may import its cache through its own module. */
export function mayUseFrameworkCache(language: Language, text: string, projectUsesDjango: boolean): boolean {
  if (language === 'python') return DJANGO_CACHE.test(text) || (projectUsesDjango && !OTHER_CACHE.test(text));
  return language === 'php' && LARAVEL.test(text);
}
