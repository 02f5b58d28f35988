import type { ProcessCard } from '../session/process-info.ts';

/** `host/123 (label)`, or the client ID if the process info has expired. For the CLI and the audit log. */
export function formatProcess({ host, pid, label, clientId }: ProcessCard): string {
  const who = host === undefined ? clientId : `${host}/${pid ?? '?'}`;
  return label === undefined ? who : `${who} (${label})`;
}
