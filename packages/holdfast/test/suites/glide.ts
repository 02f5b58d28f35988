/** GLIDE is a native module that does not load on every platform. Its tests are then reported as skipped. */
type Library = typeof import('@valkey/valkey-glide');

export const glide: Library | undefined = await import('@valkey/valkey-glide').then(
  (library) => {
    // It logs every error reply to the terminal.
    library.Logger.setLoggerConfig('off');
    return library;
  },
  (error: Error) => {
    console.error(`\nNOT RUN: everything with GLIDE, which does not load here: ${error.message}\n`);
    return undefined;
  },
);
