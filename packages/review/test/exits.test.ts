/** A path ends where the program does, and cleanup runs only if the language runs it. */
import { describe, expect, test, vi } from 'vitest';
import { faultsIn, scanFiles, UNLOCK, verdictOn } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

/** A script for each language. Its lock has no expiry, and `EXIT` is what a refused run does. */
const SCRIPTS = {
  js: {
    check: "if (!(await redis.setnx('lock:cron', token))) { EXIT; }",
    around: (before: string, inside: string) => `async function main(token) {
  ${before}
  try { ${inside}
    await sendInvoices();
  } finally { await redis.del('lock:cron'); }
}`,
  },
  py: {
    check: 'if not redis.setnx("lock:cron", token): EXIT',
    around: (before: string, inside: string) => `def main(token):
    ${before}
    try:
        ${inside}
        send_invoices()
    finally:
        redis.delete("lock:cron")
`,
  },
  rb: {
    check: "unless redis.setnx('lock:cron', token) then EXIT end",
    around: (before: string, inside: string) => `def main(token)
  ${before}
  begin
    ${inside}
    Invoices.send_all(1)
  ensure
    redis.del('lock:cron')
  end
end`,
  },
  php: {
    check: "if (!$redis->setnx('lock:cron', $token)) { EXIT; }",
    around: (before: string, inside: string) => `<?php function main($redis, $token) {
  ${before}
  try { ${inside}
    sendInvoices();
  } finally { $redis->del('lock:cron'); }
}`,
  },
  go: {
    check: 'if ok, _ := rdb.SetNX(ctx, "lock:cron", token, 0).Result(); !ok { EXIT }',
    around: (before: string, inside: string) => `package main
func run(token string) {
  ${before}
  defer rdb.Del(ctx, "lock:cron")
  ${inside}
  sendInvoices()
}`,
  },
  java: {
    check: 'if (jedis.setnx("lock:cron", token) == 0) { EXIT; }',
    around: (before: string, inside: string) => `class Cron { void main(String token) {
  ${before}
  try { ${inside}
    sendInvoices();
  } finally { jedis.del("lock:cron"); }
} }`,
  },
  kt: {
    check: 'if (jedis.setnx("lock:cron", token) == 0L) { EXIT }',
    around: (before: string, inside: string) => `fun main(token: String) {
  ${before}
  try {
    ${inside}
    sendInvoices()
  } finally { jedis.del("lock:cron") }
}`,
  },
  cs: {
    check: 'if (!redis.StringSet("lock:cron", token, when: When.NotExists)) { EXIT; }',
    around: (before: string, inside: string) => `class Cron { void Main(string token) {
  ${before}
  try { ${inside}
    SendInvoices();
  } finally { redis.KeyDelete("lock:cron"); }
} }`,
  },
};
type Extension = keyof typeof SCRIPTS;

function review(
  extension: Extension,
  exit: string,
  where: 'before' | 'inside',
  head = '',
): Promise<string[]> {
  const { check, around } = SCRIPTS[extension];
  const guard = check.replace('EXIT', exit);
  return faultsIn(`cron.${extension}`, head + (where === 'before' ? around(guard, '') : around('', guard)));
}

const ENDLESS = ['no-expiry certain'];
const RELEASES_OTHERS = 'releases-others-lock likely';
/** A call that was not followed may still throw, and then the refused caller's work is only a doubt. */
const GOES_ON = expect.stringMatching(/^(releases-others-lock likely|note)$/);
const LONG = 'report(1, 2, 3);'.repeat(20);

describe.each<[Extension, string, 'skips' | 'runs', string?]>([
  ['js', 'process.exit(0)', 'skips'],
  ['js', 'Deno.exit(0)', 'skips'],
  ['js', 'process.exit()', 'skips', "const process = require('node:process');\n"],
  ['js', 'exit(1)', 'skips', "import { exit } from 'node:process';\n"],
  ['js', 'exit(1)', 'skips', "const { exit } = require('process');\n"],
  ['js', 'exit(1)', 'skips', 'function exit(code) { process.exit(code); }\n'],
  ['js', 'await shutdown()', 'skips', `async function shutdown() { ${LONG} process.exit(1); }\n`],
  ['js', 'await redis.quit().then(() => process.exit(0))', 'skips'],
  ['py', 'sys.exit(1)', 'runs'],
  ['py', 'exit()', 'runs'],
  ['py', 'exit(1)', 'runs', 'from sys import exit\n'],
  ['py', 'raise SystemExit', 'runs'],
  ['py', 'raise SystemExit("busy")', 'runs'],
  ['py', 'die("busy")', 'runs', 'def die(why):\n    print(why)\n    sys.exit(1)\n'],
  ['py', 'os._exit(1)', 'skips'],
  ['rb', 'exit', 'runs'],
  ['rb', 'abort "busy"', 'runs'],
  ['rb', 'Kernel.exit(1)', 'runs'],
  ['rb', 'exit!', 'skips'],
  ['php', 'exit', 'skips'],
  ['php', 'exit(1)', 'skips'],
  ['php', 'die', 'skips'],
  ['php', "die('busy')", 'skips'],
  ['go', 'os.Exit(1)', 'skips'],
  ['go', 'log.Fatalf("busy")', 'skips'],
  ['go', 'log.Panic("busy")', 'runs'],
  ['go', 'panic("busy")', 'runs'],
  ['java', 'System.exit(1)', 'skips'],
  ['java', 'Runtime.getRuntime().halt(1)', 'skips'],
  ['kt', 'exitProcess(1)', 'skips'],
  ['cs', 'Environment.Exit(1)', 'skips'],
])('in .%s, %s (%#)', (extension, exit, cleanup, head) => {
  test('ends the path', async () => {
    expect(await review(extension, exit, 'before', head)).toEqual(ENDLESS);
  });

  test(`${cleanup} the cleanup around it`, async () => {
    const faults = await review(extension, exit, 'inside', head);
    expect(faults.includes(RELEASES_OTHERS)).toBe(cleanup === 'runs');
    expect(faults).toContainEqual(expect.stringContaining('no-expiry'));
  });
});

test.for<[Extension, string, string?]>([
  ['js', 'exit(1)', 'function exit(code) { console.log(code); }\n'],
  ['js', 'exit(1)', "import { exit } from './screens.js';\n"],
  ['js', 'process.exit()', "const process = require('./workflow');\n"],
  ['js', 'process.exit()', 'const process = new Workflow();\n'],
  ['js', 'span.exit()'],
  ['js', 'redis.quit(() => process.exit(0))'],
  ['js', 'setTimeout(() => process.exit(0), 100)'],
  ['py', 'exit(1)', 'def exit(code):\n    print(code)\n'],
  ['py', 'exit(1)', 'from screens import exit\n'],
  ['rb', 'exit', 'def exit\n  puts 1\nend\n'],
  ['php', '$screen->exit()'],
  ['go', 'log.Printf("busy")'],
  ['java', 'entry.exit()'],
])('in .%s, the path goes on after %s (%#)', async ([extension, call, head]) => {
  const { check, around } = SCRIPTS[extension];
  const text = (head ?? '') + around(check.replace('EXIT', call), '');
  expect(await verdictOn({ [`cron.${extension}`]: text })).toContainEqual(GOES_ON);
});

test('a parameter named process is not the process', async () => {
  const { check, around } = SCRIPTS.js;
  const text = around(check.replace('EXIT', 'process.exit()'), '').replace('(token)', '(token, process)');
  expect(await verdictOn({ 'a.js': text })).toContainEqual(GOES_ON);
});

const python = (handler: string): string =>
  SCRIPTS.py.around(
    `try:\n        ${SCRIPTS.py.check.replace('EXIT', 'sys.exit(1)')}\n    ${handler}: pass`,
    '',
  );
const ruby = (handler: string): string =>
  SCRIPTS.rb.around(`begin\n${SCRIPTS.rb.check.replace('EXIT', 'exit')}\n${handler}\nputs 1\nend`, '');

test.for([
  ['a.py', python('except SystemExit'), true],
  ['a.py', python('except BaseException'), true],
  ['a.py', python('except'), true],
  ['a.py', python('except Exception'), false],
  ['a.rb', ruby('rescue SystemExit'), true],
  ['a.rb', ruby('rescue => e'), false],
  [
    'a.js',
    SCRIPTS.js.around(`try { ${SCRIPTS.js.check.replace('EXIT', 'process.exit()')} } catch {}`, ''),
    false,
  ],
] as const)(
  'only a handler that catches the exit lets the path go on: %s (%#)',
  async ([file, text, goesOn]) => {
    expect((await faultsIn(file, text)).includes(RELEASES_OTHERS)).toBe(goesOn);
  },
);

test.for([
  ['py', 'signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))'],
  ['js', 'onShutdown(() => process.exit(1));'],
  ['js', 'if (await isHoliday()) process.exit(0);'],
] as const)("a holder's exit leaves the finding certain: %s (%#)", async ([extension, code]) => {
  const { check, around } = SCRIPTS[extension];
  expect(await faultsIn(`a.${extension}`, around(check.replace('EXIT', 'return'), code))).toEqual(ENDLESS);
});

const sound = (inTry: string, afterwards: string): string => `async function main(token) {
  if (!(await redis.set('lock:cron', token, 'EX', 60, 'NX'))) process.exit(0);
  try { await sendInvoices(); ${inTry} } finally { await redis.eval(${UNLOCK}, 1, 'lock:cron', token); }
  ${afterwards}
}`;

test('a release that every holder skips by exiting gets a note', async () => {
  const skipped = await scanFiles({ 'a.js': sound('process.exit(0);', '') });
  expect(skipped.inventory).toMatchObject([{ note: expect.stringContaining('exits before its release') }]);
  const { findings, inventory } = await scanFiles({ 'a.js': sound('', 'process.exit(0);') });
  expect(findings).toEqual([]);
  expect(inventory.map(({ status, note }) => [status, note])).toEqual([['judged', undefined]]);
});

test.for([
  ['console.error(error)', true],
  ['process.exit(1)', false],
] as const)(
  'a script that ends with an exit fails open only if its handler goes on: %s',
  async ([handler, open]) => {
    const text = sound('', 'process.exit(0);').replace(/if .*/, `try { $& } catch (error) { ${handler}; }`);
    expect(await faultsIn('a.js', text)).toEqual(open ? ['fails-open likely'] : []);
  },
);

test.for([
  "let ready = false; redis.on('ready', () => { ready = true; }); await sleep(99); if (!ready) process.exit(1);",
  "const options = { url: '' }; Object.assign(options, load()); if (!options.url) process.exit(1);",
  'yargs.fail((error) => { if (error) throw error; process.exit(1); });',
])('an exit that only seems unavoidable does not hide the lock behind it: %s', async (guard) => {
  const { check, around } = SCRIPTS.js;
  const text = around(`${guard}\n${check.replace('EXIT', 'process.exit(0)')}`, '');
  expect(await faultsIn('a.js', text)).toEqual(ENDLESS);
});

test('an exit that only seems unavoidable does not hide the release behind it', async () => {
  const text = `async function main(token) {
  if (!(await redis.set('lock:cron', token, 'EX', 60, 'NX'))) process.exit(0);
  let complete = false;
  importer.on('end', () => { complete = true; });
  await importer.run();
  if (!complete) process.exit(1);
  await redis.del('lock:cron');
}`;
  expect(await faultsIn('a.js', text)).toEqual(['blind-delete certain']);
});

test("Python's exit is not another file's function of that name", async () => {
  const { check, around } = SCRIPTS.py;
  const { findings } = await scanFiles({
    'cron.py': around(check.replace('EXIT', 'exit(1)'), ''),
    'screens.py': 'import redis\ndef exit(screen):\n    screen.unlock()\n',
  });
  expect(findings.map(({ fault, sure }) => `${fault} ${sure}`)).toEqual(ENDLESS);
});
