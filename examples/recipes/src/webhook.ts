import { deserialize, serialize } from 'node:v8';
import { type Holdfast, ResultError } from 'holdfast';

const KEEP_MS = 3 * 86_400_000; // at least as long as the sender keeps retrying
const MAX_HOLD_MS = 60_000; // well above your slowest payment
const codec = { encode: serialize, decode: deserialize }; // unlike JSON, it preserves a BigInt

/** Charges once for all deliveries of an event. Never rejects. After a 503, the sender delivers it again. */
export async function handleWebhook(
  holdfast: Holdfast,
  eventId: string,
  charge: (idempotencyKey: string, signal: AbortSignal) => Promise<unknown>,
) {
  const name = `webhook:${eventId}`;
  const options = { keepMs: KEEP_MS, maxHoldMs: MAX_HOLD_MS, codec };
  try {
    const receipt = await holdfast.singleFlight(
      name,
      ({ signal }) => charge(name, signal),
      options,
    );
    return { status: 200, receipt };
  } catch (error) {
    if (error instanceof ResultError) return { status: 200, error }; // charged; only the receipt is missing
    return { status: 503, error };
  }
}
