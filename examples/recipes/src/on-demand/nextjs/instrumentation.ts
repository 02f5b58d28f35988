// instrumentation.ts
export async function register() {
  // Next.js also compiles this file for the Edge runtime, which has no TCP.
  if (process.env.NEXT_RUNTIME === 'nodejs') {
    await import('./lib/shutdown');
    await import('./lib/background');
  }
}
