/** Runs the shell blocks of docs/operations/operating.md and examples/recipes/sentinel.md as they stand there. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { isInstalled } from '../../../testkit/src/index.ts';
import { PROGRAM } from '../support/cli.ts';

const PAGE = ['docs/operations/operating.md', 'examples/recipes/sentinel.md']
  .map((page) => readFileSync(new URL(`../../../../${page}`, import.meta.url), 'utf8'))
  .join('\n');

/** The names that the tests give to the blocks under each heading, in the page's order. */
export const STEPS = {
  'Before a restart or failover': ['define leases'],
  'Restart one server': ['check persistence'],
  'Without persistence': ['count holders'],
  'Fail over with Sentinel': ['check replicas', 'require no replicas', 'failover.sh'],
  'If the failover fails': ['end the failover', 'ask for the primary', 'demote', 'unpause'],
  'Fail over in a Cluster': ['promote', 'check the promotion'],
  'If resharding is interrupted': ['fix the slot'],
  'A quorum': ['check the quorum'],
  'Replace a node with an empty one at the same address': ['find the longest lease'],
  'Before Redis 6.2': ['stop and fail over'],
  'Replace Sentinels': ['count Sentinels', 'forget Sentinels'],
} as const;

type Step = (typeof STEPS)[keyof typeof STEPS][number];
export type Variables = Record<string, string>;

export const BLOCKS: Map<string, string[]> = new Map(
  PAGE.split(/^#+ /m).map((section) => [
    section.slice(0, section.indexOf('\n')),
    [...section.matchAll(/```sh\n(.*?)```/gs)].map(([, code = '']) => code),
  ]),
);

export function codeOf(step: Step): string {
  for (const [heading, steps] of Object.entries<readonly Step[]>(STEPS)) {
    const code = BLOCKS.get(heading)?.[steps.indexOf(step)];
    if (code) return code;
  }
  throw new Error(`the page has no block for "${step}"`);
}

/** The test's servers are no services, so `systemctl` sends to `SERVER_PID` what systemd would send. */
const COMMANDS = `
holdfast() { "${process.execPath}" "${PROGRAM}" "$@"; }
systemctl() { kill "$SERVER_PID"; while kill -0 "$SERVER_PID" 2>/dev/null; do sleep 0.05; done; }
${codeOf('define leases')}
`;

/** Resolves with stdout. If the exit code is not 0, it rejects with all output, but not the code's text. */
export async function shell(code: string, variables: Variables): Promise<string> {
  const env = { PATH: process.env.PATH, ...variables };
  try {
    return (await promisify(execFile)('bash', ['--norc', '-uc', COMMANDS + code], { env })).stdout.trim();
  } catch (error) {
    const { stdout, stderr } = error as { stdout: string; stderr: string };
    throw new Error(`the step failed: ${stdout.slice(-2_000)}${stderr}`);
  }
}

export const run = (step: Step, variables: Variables): Promise<string> => shell(codeOf(step), variables);

export const hasTools = (): boolean => ['redis-cli', 'jq'].every(isInstalled);
