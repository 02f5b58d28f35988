/** Exit codes follow sysexits.h, and shell conventions for the command of `run`. The manual lists them. */
export const EXIT = {
  ok: 0,
  /** `audit`: a lock never expires; `doctor`: a check failed; `release`: nothing was released. */
  found: 1,
  usage: 64,
  /** The key holds another data type. */
  wrongType: 65,
  /** The server is unavailable, or a package is not installed. */
  unavailable: 69,
  software: 70,
  /** stdout could not be written, e.g. because the disk is full. */
  output: 74,
  busy: 75,
  lost: 76,
  /** The server refused the password, or the user lacks a permission. */
  noPermission: 77,
  /** `run` ended the command because of `--at-most`. timeout(1) uses the same code. */
  timedOut: 124,
  cannotRun: 126,
  notFound: 127,
  /** Plus the signal number. */
  signal: 128,
} as const;
