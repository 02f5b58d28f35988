/* Validates REDIS_URL and redacts its password. */

/** An error that the user can fix, printed without a stack trace. */
export class UsageError extends Error {
  constructor(
    message: string,
    readonly exitCode = 1,
  ) {
    super(message);
  }
}

/** The URL without credentials. Throws if it is invalid. */
export function withoutPassword(text: string): string {
  if (!isAddress(text))
    throw new UsageError('REDIS_URL: expected a URL of the form redis://user:password@host:6379.');
  const { protocol, host, pathname } = new URL(text);
  return `${protocol}//${host}${pathname === '/' ? '' : pathname}`;
}

function isAddress(text: string): boolean {
  try {
    const { protocol, username, password } = new URL(text);
    decodeURIComponent(username + password); // throws at a stray %
    return protocol === 'redis:' || protocol === 'rediss:';
  } catch {
    return false;
  }
}

export function withoutSecrets(message: string, url: string): string {
  const { password } = new URL(url);
  const secrets = [password, decodeURIComponent(password)].filter(Boolean);
  const clean = secrets.reduce((text, secret) => text.replaceAll(secret, '***'), message);
  return clean.replace(/\.$/, '');
}
