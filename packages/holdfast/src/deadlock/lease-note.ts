/**
 * Keeps the note of one lease up to date on the server. The note lists what the lease's holder waits for, so
 * that other processes can detect a deadlock (`notes.ts`). `DeadlockWatch` adds and deletes the waits. The
 * note is refreshed while there are any, and deleted with the last.
 */

import { isPermissionMissing } from '../failure/classify.ts';
import type { Hold } from '../lease/hold.ts';
import type { Session } from '../session/session.ts';
import { backgroundTimeout } from '../util/background.ts';
import { digestOf, MAX_NOTED_WAITS, type Wait } from './notes.ts';

/** A note's expiry, which is also how long the note of a crashed process remains visible. */
const TTL_MS = 2_000;
const REFRESH_MS = 1_000;
/** A note with more waits is not rewritten on every change, which would cost quadratic traffic. */
const MAX_EAGER_WAITS = 4;
/** How long such a large note stays deleted after a change, so that one write covers many changes. */
const REWRITE_AFTER_MS = 100;

/** The notes of this process that have at least one wait. */
const notes = new Map<string, LeaseNote>();
const keyOf = (holderId: string, name: string): string => `${holderId} ${name}`;

/** Whether the holder of this lease, which must belong to this process, waits for something. */
export function isWaiting(holderId: string, name: string): boolean {
  return notes.size > 0 && notes.has(keyOf(holderId, name));
}

export class LeaseNote {
  /** Whether the server may have the note. It is set when a write is sent, and cleared with a deletion. */
  isPublished = false;
  /** Resolves when the latest write has settled; `undefined` before the first. */
  written: Promise<void> | undefined;
  readonly digest: string;
  private readonly waits = new Set<Wait>();
  /** Counts the writes, so that each can tell whether it is still the latest. */
  private version = 0;
  /** Set for good when the server refuses a write for lack of permission. */
  private isForbidden = false;
  /** Calls `publish`: to refresh a published note, or to rewrite a large one. Otherwise `undefined`. */
  private timer: NodeJS.Timeout | undefined;

  static of(hold: Hold): LeaseNote {
    const key = keyOf(hold.holderId, hold.target.name);
    return notes.get(key) ?? new LeaseNote(hold, key);
  }

  private constructor(
    private readonly hold: Hold,
    private readonly key: string,
  ) {
    this.digest = digestOf(hold.holderId, hold.target.name);
    notes.set(key, this);
  }

  add(wait: Wait): void {
    this.waits.add(wait);
    this.changed();
  }

  delete(wait: Wait): void {
    this.waits.delete(wait);
    if (this.waits.size === 0) notes.delete(this.key);
    this.changed();
  }

  /**
   * An outdated note could show a cycle that does not exist, so it is replaced or deleted at once. A missing
   * one only delays detection.
   */
  private changed(): void {
    if (this.waits.size <= MAX_EAGER_WAITS) this.publish();
    else {
      this.withdraw();
      this.timer ??= backgroundTimeout(this.publish, REWRITE_AFTER_MS).unref();
    }
  }

  private readonly publish = (): void => {
    const { waits, hold } = this;
    this.stopTimer();
    // A hold is no longer tracked once it has been lost, detached or released.
    if (waits.size === 0 || waits.size > MAX_NOTED_WAITS || !hold.isTracked || this.isForbidden)
      this.withdraw();
    else {
      this.write(JSON.stringify([...waits]));
      this.timer = backgroundTimeout(this.publish, REFRESH_MS).unref();
    }
  };

  private withdraw(): void {
    if (!this.isPublished) return;
    this.stopTimer();
    this.write(undefined);
  }

  /** Writes the note in the background, or deletes it if `text` is `undefined`. */
  private write(text: string | undefined): void {
    const { session } = this.hold;
    const version = ++this.version;
    this.isPublished = text !== undefined;
    // A retry must not overwrite a later version.
    const isCancelled = () => this.version !== version;
    // In a pool, the deletion may have overtaken this write, which then shows a wait that has ended.
    const ran = () => {
      if (text !== undefined && session.store.keepsOrder === false && !notes.has(this.key))
        this.write(undefined);
    };
    const limits = { ...session.limits(), isCancelled, repliedLate: ran };
    this.written = session.inBackground(
      session.store.waits.note(this.digest, text, TTL_MS, limits).then(ran, (error: unknown) => {
        this.isForbidden ||= warnIfForbidden(session, error);
      }),
    );
  }

  private stopTimer(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
  }
}

/**
 * Warns and returns true if the error is a missing permission, after which the note or watch stops trying. No
 * error of deadlock detection ever fails the caller's wait.
 */
export function warnIfForbidden({ events }: Session, error: unknown): boolean {
  if (!isPermissionMissing(error)) return false;
  events.warn(
    'HOLDFAST_NO_DEADLOCK_DETECTION',
    'the Redis user lacks the permissions for deadlock detection; grant +type, and +get +set +del on the keys holdfast:waits:* (after the prefix)',
  );
  return true;
}
