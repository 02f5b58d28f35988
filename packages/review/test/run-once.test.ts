/** A key that a script keeps after a success, and deletes before a failing exit, makes a job run once. */
import { describe, expect, test, vi } from 'vitest';
import { faultsIn } from './project.ts';

vi.setConfig({ testTimeout: 60_000 });

/** The statements that depend on the language. `KEY` stands for the key. */
const LANGUAGES = {
  js: {
    main: (body: string) => `async function main(month) {\n${body}\n}`,
    when: (test: string, then: string) => `if (${test}) { ${then}; }`,
    taken: "!(await redis.setnx('KEY:' + month, 1))",
    remove: "await redis.del('KEY:' + month)",
  },
  py: {
    main: (body: string) => `def main(month):\n${body.replace(/^/gm, '    ')}\n`,
    when: (test: string, then: string) => `if ${test}: ${then}`,
    taken: 'not redis.setnx(f"KEY:{month}", 1)',
    remove: 'redis.delete(f"KEY:{month}")',
  },
  rb: {
    main: (body: string) => `def main(month)\n${body}\nend`,
    when: (test: string, then: string) => `if ${test} then ${then} end`,
    taken: '!redis.setnx("KEY:#{month}", 1)',
    remove: 'redis.del("KEY:#{month}")',
  },
  php: {
    main: (body: string) =>
      `<?php function main($redis, $month) {\n${body.replaceAll('(month', '($month')}\n}`,
    when: (test: string, then: string) => `if (${test}) { ${then}; }`,
    taken: '!$redis->setnx("KEY:$month", 1)',
    remove: '$redis->del("KEY:$month")',
  },
  go: {
    main: (body: string) => `package main\nfunc run(month string) {\n${body}\n}\n`,
    when: (test: string, then: string) => `if ${test} { ${then} }`,
    taken: '!rdb.SetNX(ctx, "KEY:"+month, 1, 0).Val()',
    remove: 'rdb.Del(ctx, "KEY:"+month)',
  },
  java: {
    main: (body: string) => `class Job { void main(String month) {\n${body}\n} }`,
    when: (test: string, then: string) => `if (${test}) { ${then}; }`,
    taken: 'jedis.setnx("KEY:" + month, "1") == 0',
    remove: 'jedis.del("KEY:" + month)',
  },
  kt: {
    main: (body: string) => `fun main(month: String) {\n${body}\n}`,
    when: (test: string, then: string) => `if (${test}) { ${then} }`,
    taken: 'jedis.setnx("KEY:" + month, "1") == 0L',
    remove: 'jedis.del("KEY:" + month)',
  },
  cs: {
    main: (body: string) => `class Job { void Main(string month) {\n${body}\n} }`,
    when: (test: string, then: string) => `if (${test}) { ${then}; }`,
    taken: '!redis.StringSet("KEY:" + month, "1", when: When.NotExists)',
    remove: 'redis.KeyDelete("KEY:" + month)',
  },
};
type Extension = keyof typeof LANGUAGES;

describe.each<[Extension, success: string, failure: string, head?: string]>([
  ['js', 'process.exit(0)', 'process.exit(1)'],
  ['js', 'process.exit()', 'process.exit(-1)'],
  ['js', 'process.exit(0)', 'process.abort()'],
  ['js', 'process.exit(0)', 'process.exit(child.status || 1)'],
  ['js', 'process.exit(0)', 'throw new Error()'],
  ['js', 'process.exit(DONE)', 'process.exit(RETRY)', 'const DONE = 0;\nconst RETRY = 75;\n'],
  ['js', 'process.exit(Status.Ok)', 'process.exit(Status.Failed)'],
  ['js', 'process.exit(0)', 'bail(2)', 'function bail(status) { process.exit(status); }\n'],
  ['py', 'sys.exit(0)', 'sys.exit(1)'],
  ['py', 'sys.exit()', 'sys.exit("no payslips")'],
  ['py', 'sys.exit()', 'sys.exit(f"no payslips for {month}")'],
  ['py', 'sys.exit(os.EX_OK)', 'sys.exit(os.EX_SOFTWARE)'],
  ['py', 'raise SystemExit', 'raise SystemExit(3)'],
  ['rb', 'exit', 'exit 1'],
  ['rb', 'exit(true)', 'exit(false)'],
  ['rb', 'exit 0', 'abort "no payslips"'],
  ['php', 'exit', 'exit(1)'],
  ['php', "die('done')", 'die(1)'],
  ['go', 'os.Exit(0)', 'os.Exit(1)'],
  ['go', 'os.Exit(0)', 'log.Fatal("no payslips")'],
  ['go', 'os.Exit(0)', 'panic("no payslips")'],
  ['java', 'System.exit(0)', 'System.exit(1)'],
  ['kt', 'exitProcess(0)', 'exitProcess(1)'],
  ['cs', 'Environment.Exit(0)', 'Environment.Exit(1)'],
  ['cs', 'Environment.Exit(0)', 'Environment.FailFast("no payslips")'],
])('in .%s, with %s and %s', (extension, success, failure, head = '') => {
  const { main, when, taken, remove } = LANGUAGES[extension];
  const end = /^(php|java|cs)$/.test(extension) ? ';' : '';
  const review = (key: string, ...steps: string[]): Promise<string[]> =>
    faultsIn(
      `job.${extension}`,
      head + main([when(taken, success), ...steps].join('\n')).replaceAll('KEY', key),
    );

  test('a key that only a failure deletes needs no expiry', async () => {
    const rollBack = when('rejected(month)', `${remove}; ${failure}`);
    expect(await review('payslips', rollBack, success + end)).toEqual([]);
  });

  test('a lock that an early exit leaves behind needs one', async () => {
    const steps = [when('holiday(month)', success), when('rejected(month)', failure), remove + end];
    expect(await review('payslips', ...steps, success + end)).toEqual(['no-expiry likely']);
    expect(await review('lock:payslips', ...steps, success + end)).toEqual(['no-expiry certain']);
  });

  test('so does one that is released before either exit', async () => {
    const steps = [when('holiday(month)', success), `pay(month)${end}`, remove + end];
    expect(await review('lock:payslips', ...steps, when('rejected(month)', failure), success + end)).toEqual([
      'no-expiry certain',
    ]);
  });
});

const script = (key: string, body: string): Promise<string[]> => {
  const { main, when, taken, remove } = LANGUAGES.js;
  const text = main(`${when(taken, 'process.exit(0)')}\n${body.replace('REMOVE', remove)}`);
  return faultsIn('job.js', text.replaceAll('KEY', key));
};

test.for(['status !== 0', 'status'])('a status that passed the check `%s` is a failure', async (check) => {
  const body = `const status = await pay(month);
if (${check}) { REMOVE; process.exit(status); }
process.exit(0);`;
  expect(await script('payslips', body)).toEqual([]);
});

test.for(['result', 'result.errorCode', 'result.Failed', 'Number(result.failed)', 'Status.NoError'])(
  'the status `%s` after the release may be a success',
  async (status) => {
    const body = `if (await holiday(month)) process.exit(0);
const result = await pay(month);
REMOVE;
process.exit(${status});`;
    expect(await script('lock:payslips', body)).toEqual(['no-expiry certain']);
    expect(await script('payslips', body)).toEqual(['no-expiry likely']);
  },
);

test.for(['"done, $count errors"', `'{"error":0}'`, "json_encode(['error' => 0])"])(
  'PHP exits with 0 after it prints %s',
  async (message) => {
    const { main, when, taken, remove } = LANGUAGES.php;
    const steps = [when(taken, 'exit'), when('holiday(month)', 'exit'), '$count = pay(month);', `${remove};`];
    const text = main([...steps, `die(${message});`].join('\n')).replaceAll('KEY', 'lock:payslips');
    expect(await faultsIn('job.php', text)).toEqual(['no-expiry certain']);
  },
);

test('a lock by name that is released only before a failing exit is still reported', async () => {
  const body = 'if (await rejected(month)) { REMOVE; process.exit(1); }\nprocess.exit(0);';
  expect(await script('lock:payslips', body)).toEqual(['no-expiry likely']);
});
