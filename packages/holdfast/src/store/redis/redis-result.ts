/** The result of `singleFlight` on a real server. See `lua/result-publish.lua`. */
import { scripts } from '../../lua/generated-all.ts';
import { type KeyRules, lockKeys, resultKey } from '../../protocol/keys.ts';
import type { StoredResult } from '../store.ts';
import { texts } from './replies.ts';
import type { ScriptRunner } from './script-runner.ts';

export function redisResult(runner: ScriptRunner, name: string, rules: KeyRules): StoredResult {
  const subject = { kind: 'lock', name } as const;
  const key = resultKey(name, rules);
  const { lock, queue } = lockKeys(name, rules);
  return {
    async read(known, limits) {
      const reply = await runner.script(scripts.resultRead, [lock, key], [known ?? ''], { limits, subject });
      const [id = '0', keptMs, payload] = texts(reply);
      // The server counts in whole milliseconds.
      return payload === undefined ? { id } : { id, result: { payload, keptMs: Number(keptMs) - 1 } };
    },
    async publish(value, { payload, keepMs, ttlMs }, limits) {
      const args = [value, String(keepMs), String(ttlMs), payload];
      return (
        Number(await runner.script(scripts.resultPublish, [lock, queue, key], args, { limits, subject })) ===
        1
      );
    },
  };
}
