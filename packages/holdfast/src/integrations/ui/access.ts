/** Decides which requests may read the dashboard, and which may release a lock. Pure functions. */
import { timingSafeEqual } from 'node:crypto';

export interface HttpRequest {
  readonly method: string;
  /** The path of the request; it may include the prefix under which the dashboard is mounted. */
  readonly path: string;
  readonly query: URLSearchParams;
  header(name: string): string | undefined;
}

export interface Rules {
  /** The host names of the dashboard, without a port. */
  readonly hosts: readonly string[];
  readonly token: string;
  readonly tokenFor: 'changes' | 'everything';
  readonly release: boolean;
}

export interface Refusal {
  readonly status: number;
  readonly why: string;
}

const TOKEN_HEADER = 'x-holdfast-token';
export const LOOPBACK = ['localhost', '127.0.0.1', '[::1]'];

/** Protects against DNS rebinding: another website can point its own name to this server, but then the browser sends that name as the host. */
export function refuseHost({ header }: HttpRequest, { hosts }: Rules): Refusal | undefined {
  const host = header('host') ?? '';
  if (hosts.includes(host.replace(/:\d+$/, '').toLowerCase())) return undefined;
  return {
    status: 421,
    why: `this page is not served as ${JSON.stringify(host.slice(0, 100))}: whoever runs it names the hosts in the option "hosts"`,
  };
}

export function refuseRead(request: HttpRequest, rules: Rules): Refusal | undefined {
  return rules.tokenFor === 'everything' ? refuseToken(request, rules) : undefined;
}

export function refuseChange(request: HttpRequest, rules: Rules): Refusal | undefined {
  if (!rules.release) return { status: 403, why: 'this page only shows: it was started without "release"' };
  if (request.method !== 'POST') return { status: 405, why: 'a change is a POST' };
  const host = request.header('host') ?? '';
  if (hostOf(request.header('origin')) !== host.toLowerCase())
    return { status: 403, why: 'this was asked for by another page' };
  return refuseToken(request, rules);
}

function hostOf(origin: string | undefined): string | undefined {
  // A browser leaves out the default port in the Origin header, and also in the Host header.
  return /^https?:\/\/([^/]+)$/i.exec(origin ?? '')?.[1]?.toLowerCase();
}

function refuseToken({ header }: HttpRequest, { token }: Rules): Refusal | undefined {
  const given = Buffer.from(header(TOKEN_HEADER) ?? '');
  const expected = Buffer.from(token);
  if (given.length === expected.length && timingSafeEqual(given, expected)) return undefined;
  return {
    status: 401,
    why: 'the token is missing or wrong: open the address that was printed at the start',
  };
}
