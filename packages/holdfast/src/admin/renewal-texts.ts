/** What each state of `Renewal` means, for the CLI and the dashboard. The page imports this file too. */
export const RENEWAL_MEANINGS = {
  missed:
    'the process may be dead, paused, stuck or disconnected, or may have called detach(), stopRenewing(), or renew() with a shorter TTL',
  reserved:
    'detach(), minHoldMs or renew() has set its expiry, so the lease may be needed even if its process is gone',
  unknown: 'the lease does not show whether its process is alive, or has detached it',
} as const;
