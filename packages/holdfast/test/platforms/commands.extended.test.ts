/** What the library knows about commands in advance, and what it asks for, on every available server. */
import { describe, expect, test } from 'vitest';
import { listServers } from '../../../testkit/src/index.ts';
import { scripts } from '../../src/lua/generated.ts';
import { ARITIES } from '../../src/protocol/command-arity.ts';
import { sharedServer } from '../suites/shared-server.ts';

const { servers } = await listServers();

for (const binary of servers)
  describe(binary.label, () => {
    const server = sharedServer({ binary });
    type Info = [name: string, arity: number, flags: string[]] | null;
    const ask = async (line: string) => {
      const words = line.split(' ');
      return String(await server.command('EVAL', scripts.commandInfo.body, 1, 'key', words.length, ...words));
    };

    test('has the arity of the table for each of its commands', async () => {
      const wrong: string[] = [];
      for (const [name, { arity, mark }] of ARITIES) {
        const [info] = (await server.command('COMMAND', 'INFO', name)) as Info[];
        if (!info && mark === '?') continue;
        const [, real = 0, flags = []] = info ?? [];
        const isLess = arity < 0 && real < 0 && real > arity && mark === '?';
        const isSame = real === arity || (mark === '+' && real === -arity) || isLess;
        if (!isSame || (mark !== '?' && flags.includes('noscript'))) wrong.push(`${name} ${real}`);
      }
      expect(wrong).toEqual([]);
    });

    test.for([
      ['MOVE a 1', 'fixed ka'],
      ['MSET a b b a', 'fixed kaka'],
      ['ZUNIONSTORE 2 2 2 a WEIGHTS 2 2', 'none kakkaaa'],
      ['DBSIZE', 'fixed '],
      ['SADD a', 'arity'],
      ['NOSUCH a', 'unknown'],
      ['EVAL a 0', 'noscript'],
    ])('describes %s as "%s"', async ([line = '', answer]) => expect(await ask(line)).toBe(answer));

    test('survives the permission check of any command with two or more arguments', async () => {
      const check = `for count = 2, 6 do
        local words = { ARGV[1] }
        for i = 1, count do words[i + 1] = ARGV[2] end
        if redis.acl_check_cmd then pcall(redis.acl_check_cmd, unpack(words)) end
      end return 1`;
      await server.command('ACL', 'SETUSER', 'default', 'resetkeys', '~a*');
      // `command-catalog.ts` keeps a short MIGRATE from this check.
      for (const info of (await server.command('COMMAND')) as Info[])
        for (const word of info?.[0] === 'migrate' ? [] : ['a', '3'])
          expect(await server.command('EVAL', check, 0, info?.[0] ?? '', word)).toBe(1);
    });
  });
