/** The arrows of ARCHITECTURE.md, read from the imports: each layer knows only the ones it may. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const SRC = fileURLToPath(new URL('../src/', import.meta.url));
const PACKAGES = fileURLToPath(new URL('../../', import.meta.url));
const EXAMPLES = fileURLToPath(new URL('../../../examples/', import.meta.url));

const LEAVES = [
  ...[
    'time/abort',
    'time/backoff',
    'time/clock',
    'instance/crypto',
    'time/deadline',
    'lease/detached',
    'errors',
    'events',
    'failure',
    'instance/following',
    'acquire/grant',
    'instance/holder-id',
  ],
  ...[
    'lease/guard',
    'store/keys',
    'store/hash-slot',
    'store/wire-format',
    'time/lazy-timeout',
    'options',
    'instance/registry',
    'lease/release-outcome',
    'lease/watchdog-renewals',
    'lease/running',
    'instance/templates',
    'lease/validity',
    'acquire/asking',
    'lua/generated',
    'lua/generated-all',
    'clients/client',
  ],
];

/** What each layer may import besides the leaves, the lowest first. A folder's name stands for its files. */
const MAY: readonly (readonly [layer: string, may: readonly string[]])[] = [
  ['clients', []],
  ['store', []],
  ['store/quorum', ['store']],
  ['store/memory', ['store/store']],
  ['instance/replica-acks', ['store/store']],
  ['instance/reconnect-watch', ['store/store']],
  ['instance/engine', ['instance/replica-acks', 'instance/reconnect-watch', 'store/store']],
  ['lease/watchdog', ['store/store']],
  ['instance/introduction', ['instance/engine']],
  ['hold-times', ['instance/engine']],
  ['instance/cards', ['instance/engine']],
  ['instance/instance', ['instance/engine', 'instance/introduction', 'acquire']],
  ['lease/stuck-release', ['instance/engine', 'store/store']],
  ['lease/guard-queue', ['instance/engine', 'store/store']],
  [
    'lease/hold',
    ['instance/engine', 'lease/guard-queue', 'lease/stuck-release', 'lease/watchdog', 'store/store'],
  ],
  ['instance/closing', ['instance/instance']],
  ['lease/lease', ['lease/hold', 'lease/watchdog']],
  ['lease/semaphore-lease', ['lease/hold', 'lease/lease']],
  ['lease/held-by-caller', ['instance/engine', 'lease/hold', 'lease/lease']],
  ['lease/use', ['lease/held-by-caller']],
  ['deadlock', ['instance/cards', 'instance/engine', 'lease/hold', 'store/store']],
  ['inspect', ['instance/cards', 'deadlock', 'instance/engine', 'store/store']],
  ['acquire/replication', ['instance/engine', 'store/store']],
  ['acquire', ['deadlock', 'instance/engine', 'lease/hold', 'acquire/replication', 'store/store']],
  ['acquire/cooldown', ['store/store']],
  ['lease/take-over', ['acquire', 'lease/lease', 'store/store']],
  [
    'lock',
    [
      'lease/take-over',
      'acquire/cooldown',
      'instance/instance',
      'lease/hold',
      'lease/held-by-caller',
      'lease/lease',
      'acquire',
      'lease/use',
      'store/store',
    ],
  ],
  [
    'semaphore',
    [
      'lease/take-over',
      'acquire/cooldown',
      'instance/instance',
      'lease/hold',
      'lease/held-by-caller',
      'lease/semaphore-lease',
      'acquire',
      'lease/use',
      'inspect',
      'store/store',
    ],
  ],
  ['lease/lease-set', ['lease/lease', 'lease/watchdog']],
  [
    'lock-set',
    [
      'instance/instance',
      'lease/hold',
      'lease/held-by-caller',
      'lease/lease',
      'lease/lease-set',
      'lock',
      'semaphore',
      'acquire',
      'lease/use',
    ],
  ],
  [
    'lease/read-write-lease',
    ['instance/instance', 'lease/hold', 'lease/held-by-caller', 'lease/lease', 'acquire', 'store/store'],
  ],
  [
    'read-write',
    [
      'acquire/cooldown',
      'instance/instance',
      'lease/held-by-caller',
      'lease/read-write-lease',
      'acquire',
      'lease/use',
      'inspect',
      'store/store',
    ],
  ],
  [
    'holdfast-locks',
    [
      'clients/recognise',
      'instance/closing',
      'instance/engine',
      'instance/instance',
      'instance/introduction',
      'lock',
      'acquire',
      'store',
    ],
  ],
  [
    'lease/adoption',
    [
      ...[
        'acquire',
        'acquire/cooldown',
        'lease/hold',
        'instance/instance',
        'lease/lease',
        'lease/read-write-lease',
        'lease/semaphore-lease',
      ],
      'store/store',
    ],
  ],
  [
    'holdfast',
    [
      ...[
        'clients/recognise',
        'lease/adoption',
        'hold-times',
        'lease/lease',
        'holdfast-locks',
        'instance/instance',
        'lock-set',
        'read-write',
        'semaphore',
      ],
      ...['inspect', 'store/memory', 'store/quorum', 'store'],
    ],
  ],
  ['lock-entry', ['clients', 'holdfast-locks', 'lease/lease', 'lock', 'lease/watchdog']],
  [
    'index',
    [
      ...[
        'clients',
        'instance/cards',
        'hold-times',
        'holdfast',
        'lease/lease',
        'lease/lease-set',
        'lock',
        'lock-set',
        'read-write',
      ],
      ...[
        'lease/read-write-lease',
        'semaphore',
        'inspect',
        'lease/semaphore-lease',
        'store/memory',
        'lease/watchdog',
      ],
    ],
  ],
];

interface File {
  readonly module: string;
  readonly imports: readonly string[];
}

function sources(folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return entries.filter(
    (file) => file.endsWith('.ts') && !file.includes('node_modules') && !file.includes('dist'),
  );
}

function specifiers(text: string): string[] {
  return [...text.matchAll(/(?:^|\s)(?:from|import)\s*\(?'([^']+)'/g)].map((match) => match[1] ?? '');
}

function read(file: string): File {
  const inner = (specifier: string) => relative(SRC, join(SRC, dirname(file), specifier)).replace('.ts', '');
  const all = specifiers(readFileSync(join(SRC, file), 'utf8')).map((s) =>
    s.startsWith('.') ? inner(s) : s,
  );
  return { module: file.replace('.ts', ''), imports: all };
}

const inLayer = (module: string, layer: string) => module === layer || module.startsWith(`${layer}/`);
/** The most specific layer wins: `store/memory` has other rules than `store`. */
const layerOf = (module: string) =>
  MAY.filter(([layer]) => inLayer(module, layer)).sort(([a], [b]) => b.length - a.length)[0];

function forbiddenImports({ module, imports }: File): string[] {
  if (LEAVES.includes(module) || inLayer(module, 'integrations')) return [];
  const [layer, may = []] = layerOf(module) ?? [];
  if (layer === undefined) return [`${module} is in no layer: add it to this test and to ARCHITECTURE.md`];
  return imports
    .filter((target) => !target.startsWith('node:') && !LEAVES.includes(target))
    .filter((target) => ![layer, ...may].some((allowed) => inLayer(target, allowed)))
    .map((target) => `${module} → ${target}`);
}

describe('layers', () => {
  const files = sources(SRC).map(read);

  it('no import points upwards', () => {
    expect(files.flatMap(forbiddenImports)).toEqual([]);
  });

  it.each([
    ['store/memory/memory-store', 'store/quorum/quorum'],
    ['acquire/cooldown', 'acquire/waiter'],
    ['clients/ioredis', 'holdfast'],
  ])('rejects an import from %s to %s', (module, target) => {
    expect(forbiddenImports({ module, imports: [target] })).toEqual([`${module} → ${target}`]);
  });

  it('leaves import nothing but leaves', () => {
    const leaves = files.filter(({ module }) => LEAVES.includes(module));
    const wrong = leaves.flatMap(({ module, imports }) =>
      imports
        .filter((one) => !one.startsWith('node:') && !LEAVES.includes(one))
        .map((one) => `${module} → ${one}`),
    );
    expect(wrong).toEqual([]);
  });

  it('the library imports nothing but itself and node, its integrations also what they are for', () => {
    const own = files.filter(({ module }) => !inLayer(module, 'integrations'));
    const foreign = own.flatMap(({ imports }) => imports.filter((one) => !one.startsWith('node:')));
    const known = new Set(files.map(({ module }) => module));
    expect(foreign.filter((one) => !known.has(one))).toEqual([]);
  });

  it('the apps use the public entry point only', () => {
    const apps = [
      ...sources(join(PACKAGES, 'bench')).map((f) => join(PACKAGES, 'bench', f)),
      ...sources(join(PACKAGES, 'cli')).map((f) => join(PACKAGES, 'cli', f)),
      ...sources(EXAMPLES).map((f) => join(EXAMPLES, f)),
    ];
    const deep = apps.flatMap((file) =>
      specifiers(readFileSync(file, 'utf8')).filter((s) => /holdfast\/(src|dist)/.test(s)),
    );
    expect(deep).toEqual([]);
  });
});
