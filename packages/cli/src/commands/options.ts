import { type Command, InvalidArgumentError, Option } from 'commander';
import { duration } from '../format/duration.ts';

export type ExitWith = (code: Promise<number>) => Promise<void>;

/** Adds the options of all subcommands that connect to a server. */
export function withServer(command: Command): Command {
  return command
    .option(
      '--url <url>',
      'server URL: redis, rediss, unix, redis-sentinel or redis-cluster (default: $REDIS_URL)',
    )
    .option('--quorum <urls>', 'comma-separated URLs of independent servers (Redlock)')
    .option('--cacert <file>', 'CA certificate file for TLS verification')
    .option('--cert <file>', 'client certificate file, for a server that requires one')
    .option('--key <file>', 'private key file of the client certificate')
    .option('--insecure', 'skip TLS certificate verification')
    .option('--json', 'output JSON (messages and errors go to stderr, also as JSON)');
}

/** The server options, plus `--prefix`. */
export function withConnection(command: Command): Command {
  return withServer(command).option(
    '--prefix <prefix>',
    "your application's key prefix; without it, a lock's name is its whole key",
    parsePrefix,
  );
}

/** A long option, the separator `--`, or the subcommands' short options, which can be combined. */
const OPTION = /^--|^-[hqvy]+$/;

/** After `--prefix $UNSET`, the next option would become the prefix, and select other locks. */
export function parsePrefix(text: string): string {
  if (OPTION.test(text)) throw new InvalidArgumentError('That is an option. Is a shell variable unset?');
  return text;
}

/** A duration option. `defaultValue` is parsed like user input, and shown verbatim in the help. */
export function durationOption(
  flags: string,
  description: string,
  defaultValue?: string,
  parse = duration,
): Option {
  const option = new Option(flags, description).argParser(parse);
  return defaultValue === undefined ? option : option.default(parse(defaultValue), defaultValue);
}
