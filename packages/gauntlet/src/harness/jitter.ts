/** Keeps changing the delay of each proxy, so that the nodes of a quorum see requests in different orders. */
import type { TcpProxy } from '@holdfast/testkit';

const EVERY_MS = 10;

/** Each direction takes half of `roundTripMs`, plus up to `jitterMs`. */
export function startJitter(
  proxies: readonly TcpProxy[],
  { roundTripMs, jitterMs }: { readonly roundTripMs: number; readonly jitterMs: number },
): Disposable {
  const oneWayMs = (): number => roundTripMs / 2 + Math.random() * jitterMs;
  const timer = setInterval(() => {
    for (const proxy of proxies) proxy.delay({ upMs: oneWayMs(), downMs: oneWayMs() });
  }, EVERY_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
