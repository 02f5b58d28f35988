/** Keeps a library that hangs or throws from aborting the run. */

/** Rejects after `withinMs`. The work is not cancelled. */
export async function within<T>(withinMs: number, work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`timed out after ${withinMs / 1_000} s`)), withinMs);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** Unhandled rejections and uncaught exceptions, which would have crashed an ordinary program. */
export const unhandled: string[] = [];

export function recordUnhandled(): void {
  const note = (reason: unknown) => {
    unhandled.push(reason instanceof Error ? reason.message : String(reason));
  };
  process.on('unhandledRejection', note);
  process.on('uncaughtException', note);
}
