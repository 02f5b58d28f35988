/** On a node of a quorum, some scripts are sent with the check of a tally in front. */
import { scripts } from '../../src/lua/generated-all.ts';
import type { Script } from '../../src/lua/script.ts';
import { tallied } from '../../src/store/redis/node-tally.ts';

export const formsOf = (script: Script): Script[] => [script, tallied(script)];

/** Whether the first argument of an EVAL or EVALSHA is that script. */
export const isFormOf = (script: Script, sent: string | undefined): boolean =>
  formsOf(script).some(({ sha, body }) => sent === sha || sent === body);

export const ALL_FORMS = Object.values(scripts).flatMap(formsOf);
