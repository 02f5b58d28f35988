import { deserialize, serialize } from 'node:v8';
import { type Holdfast, ResultError } from 'holdfast';

const KEEP_MS = 3 * 86_400_000; // at least as long as the sender retries
const MAX_HOLD_MS = 60_000; // well above your slowest payment
const codec = { encode: serialize, decode: deserialize }; // preserves BigInt

/** Never rejects. After a 503, the sender delivers the event again. */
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
    // After a ResultError, the charge is done, and only the receipt is missing.
    return { status: error instanceof ResultError ? 200 : 503, error };
  }
}
