/**
 * node-redis drops SET options in another client's syntax without an error, and sends a plain SET.
 *
 * It ignores options in lower case, and since version 4 also positional ones. An ignored expiry is a
 * `no-expiry` finding, and an ignored `NX` is `two-holders`.
 */
import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Candidate } from '../candidates/candidates.ts';
import type { Source } from '../files/load.ts';
import type { Call, Code, SpelledCommand } from '../syntax/code.ts';
import { namesIn, walk } from '../syntax/walk.ts';
import { CLIENTS } from './clients.ts';
import { importedClients, importsModule } from './detect-client.ts';
import type { Fault } from './fault.ts';
import type { Verdict } from './judge.ts';
import { RULES } from './rules.ts';

const NX = /^nx$/i;
const EXPIRY = /^[ep]x(at)?$/i;
/** What version 3 does not have. */
const NAMES_SINCE_VERSION_4 = /@redis\/client|RedisClientType/;
const isSinceVersion4 = (code: Code): boolean =>
  isCallOf(code, 'connect') || optionIn(code, /^(arguments|NX|[EP]X)$/) !== undefined;

function isLegacyMode(code: Code): boolean {
  const option = optionIn(code, /^legacyMode$/);
  return isCallOf(code, 'legacy') || (option?.is === 'constant' && option.value === true);
}

const isCallOf = (code: Code, method: string): boolean =>
  code.is === 'call' && code.name === method && code.of !== undefined && code.args.length === 0;

const optionIn = (code: Code, name: RegExp): Code | undefined =>
  code.is === 'object'
    ? code.entries.find(([key]) => key.is === 'constant' && name.test(String(key.value)))?.[1]
    : undefined;

/** Every expression and statement of the file. */
function codeIn({ unit }: Source): Code[] {
  if (unit === undefined) return [];
  const fields = unit.classes.flatMap((one) => [...one.fields.values()]);
  const all: Code[] = [];
  for (const body of [unit.top, ...unit.functions.map((fn) => fn.body), ...fields])
    walk(body, (code) => all.push(code));
  return all;
}

/** Corrects the verdict on a lock, which was reached as if every option took effect. */
export function withIgnoredOptions(
  verdict: Verdict,
  candidates: readonly Candidate[],
  project: readonly Source[],
): Verdict {
  if (verdict.status !== 'judged') return verdict;
  for (const { file, line, call } of candidates) {
    if (!call || (call.spells?.name.toLowerCase() ?? call.name) !== 'set') continue;
    if (!verdict.covers.includes(`${file}:${line}`)) continue;
    const sent = call.spells ? dispatched(call.spells, verdict, project) : { call, file };
    const source = project.find(({ path }) => path === sent?.file);
    const ignored = sent && source ? ignoredOptions(sent.call, source, project) : [];
    if (ignored.length === 0) continue;
    const isEndless = ignored.some((one) => EXPIRY.test(one));
    const faults: Fault[] = isEndless ? ['no-expiry'] : [];
    if (ignored.some((one) => NX.test(one))) faults.push('two-holders');
    const latent = verdict.violations.filter(({ fault }) => isEndless && RULES[fault].needsExpiry);
    return {
      ...verdict,
      client: CLIENTS.nodeRedis,
      timeout: isEndless ? 'no' : verdict.timeout,
      violations: [
        ...faults.map((fault) => ({ fault, file, line, key: verdict.key, variant: 'ignored' })),
        ...verdict.violations.filter((one) => !latent.includes(one)),
      ],
      latent: [...(verdict.latent ?? []), ...latent],
    };
  }
  return verdict;
}

/** The method call that a forwarder's `client[name](...args)` amounts to. */
function dispatched(
  { operands }: SpelledCommand,
  { covers }: Verdict,
  project: readonly Source[],
): { readonly call: Call; readonly file: string } | undefined {
  const args = operands.map((value) => ({ value }));
  for (const { path: file, unit } of project)
    for (const { forwards } of unit?.functions ?? [])
      for (const call of forwards?.calls ?? [])
        if (call.of?.is === 'index' && covers.includes(`${file}:${call.line}`))
          return { call: { ...call, of: call.of.of, args }, file };
  return undefined;
}

function ignoredOptions(call: Call, source: Source, project: readonly Source[]): string[] {
  const options = call.args.slice(2).map(({ value }) => value);
  const named = (codes: readonly Code[]): string[] =>
    codes.flatMap((code) => namesIn(code)).filter((word) => NX.test(word) || EXPIRY.test(word));
  const keys = options.flatMap((one) => (one.is === 'object' ? one.entries.map(([key]) => key) : []));
  const miscased = named(keys).filter((word) => word !== word.toUpperCase());
  const positional = named(options.filter(({ is }) => is === 'constant'));
  if (miscased.length + positional.length === 0) return [];
  const origin = nodeRedisOrigin(call, source, project);
  if (origin === undefined) return [];
  const code = [source, origin].flatMap(codeIn);
  if (code.some(isLegacyMode)) return miscased;
  const major = declaredMajor(dirname(resolve(origin.path)));
  const isRecent =
    major === undefined
      ? NAMES_SINCE_VERSION_4.test(`${source.text}\n${origin.text}`) || code.some(isSinceVersion4)
      : major >= 4;
  return isRecent ? [...miscased, ...positional] : miscased;
}

/** The file that declares the receiver as a node-redis client. A wrapper might translate the options. */
function nodeRedisOrigin({ of }: Call, source: Source, project: readonly Source[]): Source | undefined {
  if (of?.is !== 'name' && of?.is !== 'member') return undefined;
  const annotation = new RegExp(`\\b${of.name.replace(/\W/g, '.?')}!?: RedisClientType`);
  const modules =
    importedClients(source).length > 0 ? [source] : project.filter((one) => importsModule(source, one));
  return modules.find((one) => {
    const clients = importedClients(one);
    const isDeclared = annotation.test(one.text) || createsClient(one, of.name);
    return clients.length === 1 && clients[0] === CLIENTS.nodeRedis && isDeclared;
  });
}

/** `name = createClient()`, also with further calls such as `.connect()` after it. */
function createsClient(source: Source, name: string): boolean {
  const values = [
    ...(source.unit?.classes.flatMap(({ fields }) => fields.get(name) ?? []) ?? []),
    ...codeIn(source).flatMap((code) =>
      code.is === 'assign' && 'name' in code.target && code.target.name === name ? code.value : [],
    ),
  ];
  const creates = (code: Code | undefined): boolean =>
    code?.is === 'call' && (/^create(Client|Cluster)$/.test(code.name) || creates(code.of));
  return values.some(creates);
}

const NODE_REDIS_MAJOR_VERSION = /"redis":\s*"[\^~=v]?(\d+)/;

/** The major version of `redis` in the nearest package.json that names it. */
function declaredMajor(folder: string): number | undefined {
  try {
    const [, major] = NODE_REDIS_MAJOR_VERSION.exec(readFileSync(join(folder, 'package.json'), 'utf8')) ?? [];
    if (major !== undefined) return Number(major);
  } catch {
    // Most folders have no package.json.
  }
  return dirname(folder) === folder ? undefined : declaredMajor(dirname(folder));
}
