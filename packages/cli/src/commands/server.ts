/** Defines the subcommands that examine a whole server: top, ui, audit and doctor. */
import type { Command } from 'commander';
import type { AuditOptions } from '../audit/audit.ts';
import type { ConnectionOptions } from '../connect/session.ts';
import { atLeastOneMs } from '../format/duration.ts';
import { integerBetween } from '../format/numbers.ts';
import type { TopOptions } from '../top/top.ts';
import type { UiOptions } from '../ui/ui.ts';
import { durationOption, type ExitWith, parsePrefix, withConnection, withServer } from './options.ts';

const TOP_HELP = `
Examples:
  holdfast top --prefix lock
  holdfast top 'invoice:*' --prefix lock --interval 500ms
  holdfast top --prefix lock --json | jq -r '.waits[]'

Keys: q quit, s change sort column, / filter, Enter details, Esc back, p pause,
arrows or j/k move.`;

export function addTop(program: Command, exitWith: ExitWith): void {
  withConnection(
    program
      .command('top')
      .description('monitor locks, queues, hold times and wait chains')
      .argument('[pattern]', "glob pattern for names, e.g. 'invoice:*'")
      .addOption(durationOption('--interval <duration>', 'refresh interval', '1s', atLeastOneMs))
      .option(
        '--max-keys <n>',
        'maximum number of keys to scan per server and refresh (default: 20000, or 100000 with --once)',
        integerBetween(1),
      )
      .option('--once', 'print one snapshot and exit'),
  )
    .addHelpText('after', TOP_HELP)
    .action((pattern: string | undefined, options: TopOptions) =>
      exitWith(import('../top/top.ts').then(({ top }) => top(pattern, options))),
    );
}

const UI_HELP = `
Examples:
  holdfast ui --prefix lock
  holdfast ui --prefix lock --port 8080 --read-only

Listens on 127.0.0.1 only, and prints a URL that contains the access token. For
remote access, use a tunnel: ssh -L 4653:127.0.0.1:4653 HOST`;

export function addUi(program: Command, exitWith: ExitWith): void {
  withConnection(
    program
      .command('ui')
      .description('serve the web dashboard on localhost')
      .option('--port <n>', 'port to listen on, or 0 for any free port', integerBetween(0, 65_535), 4_653)
      .option('--read-only', 'disable releasing locks'),
  )
    .addHelpText('after', UI_HELP)
    .action((options: UiOptions) => exitWith(import('../ui/ui.ts').then(({ ui }) => ui(options))));
}

const AUDIT_HELP = `
Examples:
  holdfast audit
  holdfast audit --prefix lock --max-ttl 1h
  holdfast audit --json --all > audit.json

Read-only, and never prints values. Recognises the locks of Holdfast, Redlock,
redis-semaphore, redis-py, Redisson, Sidekiq, Laravel, Celery, ShedLock and
others, and detects hand-written locks by name and value. Adds a note for a
Holdfast lock that is held far longer than usual while others wait, that has made
a run skip, or that has been renewed for over an hour.

Exit status: 1 if a likely or certain lock will never expire, otherwise 0.`;

export function addAudit(program: Command, exitWith: ExitWith): void {
  withServer(
    program
      .command('audit')
      .description('scan a server for stuck or unsafe locks from any library')
      .option('--prefix <text...>', 'scan only keys with these prefixes', addPrefix)
      .option('--sample <n>', 'maximum number of keys to scan per server', integerBetween(1), 1_000_000)
      .addOption(durationOption('--max-ttl <duration>', 'report locks with a longer TTL', '1d', atLeastOneMs))
      .option('--all', 'include low-confidence findings'),
  )
    .addHelpText('after', AUDIT_HELP)
    .action((options: AuditOptions) =>
      exitWith(import('../audit/audit.ts').then(({ audit }) => audit(options))),
    );
}

function addPrefix(text: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, parsePrefix(text)];
}

const DOCTOR_HELP = `
Examples:
  holdfast doctor --prefix lock --url rediss://redis.example.com
  holdfast doctor --prefix lock --quorum redis://a,redis://b,redis://c --json

Acquires, contends for, renews and releases a temporary lock (holdfast-doctor:…)
over several connections. Also checks eviction, persistence, replication, TLS,
latency, clocks and ACL permissions.

Exit status: 1 if locks fail or are unsafe, or a required permission is missing;
otherwise 0.`;

export function addDoctor(program: Command, exitWith: ExitWith): void {
  withConnection(program.command('doctor').description('test whether locks work and are safe on a server'))
    .addHelpText('after', DOCTOR_HELP)
    .action((options: ConnectionOptions) =>
      exitWith(import('../doctor/doctor.ts').then(({ doctor }) => doctor(options))),
    );
}
