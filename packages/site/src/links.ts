/** Maps links between the repository's files to URLs on the site. */
import { posix } from 'node:path';

export interface LinkTargets {
  /** The Markdown files that are on the site. */
  readonly pages: readonly string[];
  /** Such as `https://github.com/owner/name`, if known. */
  readonly repository: string | undefined;
}

export const isExternal = (link: string): boolean => /^[a-z][a-z\d+.-]*:/i.test(link);

/** A README is the index page of its directory. */
export const sitePath = (file: string): string => file.replace(/README\.md$/, 'index.md');

const pageUrl = (page: string): string => `/${encodeURI(sitePath(page).replace(/\.md$/, '.html'))}`;

/**
 * The URL for a link in `file`; `undefined` if its target is not on the site and the repository's URL is
 * unknown.
 */
export function resolveLink(
  link: string,
  file: string,
  { pages, repository }: LinkTargets,
): string | undefined {
  if (isExternal(link) || link.startsWith('#')) return link;
  const [path = '', anchor] = link.split('#');
  const target = posix.join(posix.dirname(file), decodeURI(path));
  const hash = anchor === undefined ? '' : `#${anchor}`;
  const page = [target, posix.join(target, 'README.md')].find((candidate) => pages.includes(candidate));
  if (page) return pageUrl(page) + hash;
  return repository && `${repository}/blob/HEAD/${encodeURI(target)}${hash}`;
}

/** From the `repository` field of package.json, or else from the environment of GitHub Actions. */
export function repositoryUrl(
  field: string | { readonly url?: string } | undefined,
  env: Readonly<Record<string, string | undefined>>,
): string | undefined {
  const text = typeof field === 'object' ? field.url : field;
  const short = /^(?:github:)?([\w.-]+\/[\w.-]+)$/.exec(text ?? '');
  if (short) return `https://github.com/${short[1]}`;
  const url = /^(?:git\+)?(?:https?|ssh|git):\/\/(?:[^@/]*@)?([^/]+\/.+?)(?:\.git)?$/.exec(text ?? '');
  if (url) return `https://${url[1]}`;
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name } = env;
  return server && name && `${server}/${name}`;
}
