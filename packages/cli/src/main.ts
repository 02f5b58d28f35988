/** The CLI entry point. */
import { ignoreEarlyEnd, written } from './output.ts';
import { asMeant, cli, jsonWanted } from './program.ts';
import { note, report } from './say/report.ts';

const words = asMeant(process.argv.slice(2));
const json = jsonWanted(words);
ignoreEarlyEnd(json);

// ioredis logs through `console.warn`, e.g. about an unnecessary password. Reformat those messages.
console.warn = (text: unknown) => note(String(text).replace(/^\[WARN\] /, ''), json);

const code = await cli(words).catch((error: unknown) => report(error, json));
await written();
process.exit(code);
