/** Syntax that changes no behaviour changes no finding. `HOLDFAST_SEED` picks other decorations. */
import { relative } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { scan } from '../src/scan.ts';
import { type Decoration, decorated, decorationsFor } from './decorations.ts';
import { cases, type Example, forms, withoutMarks } from './examples.ts';
import { folderWith, UNLOCK, verdictOn } from './project.ts';

const SEED = Number(process.env.HOLDFAST_SEED ?? 1);

/** The findings and the inventory, at the lines of the undecorated files, and the text that was reviewed. */
async function review(files: Example[1], decorations: readonly (Decoration & { path: string })[]) {
  const changed = new Map(
    files.map(([path, text]) => [
      path,
      decorated(
        text,
        decorations.filter((one) => one.path === path),
      ),
    ]),
  );
  const texts = Object.fromEntries([...changed].map(([path, { text }]) => [path, text]));
  const folder = folderWith(texts);
  const { findings, inventory, broken } = await scan(files.map(([path]) => `${folder}/${path}`));
  const place = ({ file, line }: { file: string; line: number }) =>
    `${relative(folder, file)}:${changed.get(relative(folder, file))?.origins[line - 1]}`;
  const report = new Set([
    ...findings.map((one) => `${place(one)} ${one.fault} ${one.sure}`),
    ...inventory
      .filter(({ status }) => status !== 'not-a-lock')
      .map((one) => `${place(one)} ${one.status}, timeout: ${one.timeout}, note: ${'note' in one}`),
    ...broken.map((file) => `${relative(folder, file)} was not read`),
  ]);
  return { report, text: Object.values(texts).join('\n') };
}

async function keepsFindings([title, given]: Example, numRuns: number): Promise<void> {
  // As TypeScript, JavaScript can have types.
  const files = given.map(([path, text]): [string, string] => [
    path.replace(/\.js$/, '.ts'),
    withoutMarks(text),
  ]);
  const possible = [];
  for (const [path, text] of files)
    possible.push(...(await decorationsFor(path, text)).map((one) => ({ ...one, path })));
  const before = await review(files, []);
  await fc.assert(
    fc.asyncProperty(fc.shuffledSubarray(possible), async (decorations) => {
      const after = await review(files, decorations);
      expect(after.report, `${title}\n${after.text}`).toEqual(before.report);
    }),
    { seed: SEED + possible.length, numRuns },
  );
}

describe.for([['cases', cases()] as const, ...forms()])(
  'the decorated examples in %s',
  ([name, examples]) => {
    test('have the same findings', { tags: name === 'cases' ? [] : ['extended'] }, async () => {
      for (const example of examples) await keepsFindings(example, 1);
    });
    test('have the same findings in many variants', { tags: ['nightly'], timeout: 600_000 }, async () => {
      for (const example of examples) await keepsFindings(example, 10);
    });
  },
);

const typescript = (take: string, work: string): Record<string, string> => ({
  'a.ts': `import { redis } from './redis';
async function charge<T>(id: string): Promise<T> { return (await fetch(id)).json(); }
async function tryLock<T>(key: T, token: string) { return (await redis.set(key, token, 'PX', 9000, 'NX')) === 'OK'; }
export async function pay(id: string) {
  const key = 'lock:' + id, token = crypto.randomUUID();
  if (${take}) throw new Error('busy');
  try { ${work}; } finally { await redis.eval(${UNLOCK}, 1, key, token); }
}`,
});
const TAKE = '!(await tryLock(key, token))';

test.for([
  [TAKE, 'return await charge<Receipt>(id)'],
  [TAKE, 'return await charge<{ total: number }>(id).then<number>(({ total }) => total)'],
  [TAKE, 'return 1 + await charge<number>(id)'],
  [TAKE, 'return await db.$queryRaw<Row[]>`UPDATE orders SET paid = true`'],
  [TAKE, 'return await sql<Row>`UPDATE orders SET paid = true`'],
  ['!await tryLock<string>(key, token)', 'await charge(id)'],
  ['!{ ok: await tryLock(key, token) }!.ok', 'await charge(id)'],
] as const)('clears `if (%s)` with `%s`', async ([take, work]) => {
  expect(await verdictOn(typescript(take, work))).toEqual([]);
});

test.for([
  [TAKE, 'return charge<Receipt>(id)', 'released-early certain'],
  ['!tryLock<string>(key, token)', 'await charge(id)', 'two-holders certain'],
] as const)('reports `if (%s)` with `%s`', async ([take, work, finding]) => {
  expect(await verdictOn(typescript(take, work))).toContain(finding);
});

test.for(['createClient()', 'createClient<Modules>()', '(await createClient()\n.connect()) as Client'])(
  'knows that node-redis ignores positional options, if the client is `%s`',
  async (client) => {
    const { 'a.ts': text = '' } = typescript(TAKE, 'await charge(id)');
    const imports = `import { createClient, type RedisClientType } from 'redis'; const redis = ${client};`;
    expect(await verdictOn({ 'a.ts': text.replace(/.*/, imports) })).toContain('two-holders certain');
  },
);

test.for(['redis?.set', 'redis\n?.set<string>'])('doubts a check for null after `%s`', async (set) => {
  const source = `export async function pay(token) {
  const ok: unknown = (await ${set}('lock:pay', token, 'PX', 9000, 'NX')) as Reply;
  if (ok === null) return;
  try { await charge(); } finally { await redis?.eval(${UNLOCK}, 1, 'lock:pay', token); }
}`;
  expect(await verdictOn({ 'a.ts': source })).toEqual(['note']);
});

test('sees the await before a conditional call in C#', async () => {
  const withWork = (work: string) => ({
    'A.cs': `class A { async Task Pay(IDatabase redis) {
  var token = Guid.NewGuid().ToString();
  if (!await redis.LockTakeAsync("lock:pay", token, TimeSpan.FromSeconds(9))) return;
  try { ${work}; } finally { await redis.LockReleaseAsync("lock:pay", token); }
} }`,
  });
  expect(await verdictOn(withWork('await bank?.ChargeAsync<Receipt>(1)'))).toEqual([]);
  expect(await verdictOn(withWork('bank?.ChargeAsync<Receipt>(1)'))).not.toEqual([]);
});

describe('in Ruby', () => {
  const route = (refusal: string, work: string) => ({
    'app.rb': `post '/pay' do
  token = SecureRandom.hex
  ${refusal} unless redis.set('lock:pay', token, nx: true, ex: 30)
  begin
    ${work}
  ensure
    redis.eval(${UNLOCK}, keys: ['lock:pay'], argv: [token])
  end
end`,
  });
  test.for(['charge', 'charge()', '@paid += 1'])('`halt 409` before `%s` gets only a note', async (work) => {
    expect(await verdictOn(route('halt 409', work))).toEqual(['note']);
  });
  test.for(['charge', 'charge()'])('a refusal that goes on to `%s` is a finding', async (work) => {
    expect(await verdictOn(route("puts 'busy'", work))).toEqual(['two-holders likely']);
  });
});
