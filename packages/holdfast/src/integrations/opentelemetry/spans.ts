/**
 * Creates a child span for each wait and hold. A wait span names the blocking process, and links to its hold
 * span if that is local.
 */
import type { Span, SpanContext, Tracer } from '@opentelemetry/api';
import { AcquireTimeoutError, DeadlockError, HoldfastError } from '../../errors.ts';
import { type HoldEnd, type ObservedHold, TURNED_AWAY, type WaitEnd } from '../../session/observer.ts';
import type { Session } from '../../session/session.ts';
import type { Target } from '../../store/target.ts';
import { Registry } from '../../util/registry.ts';
import { ERROR_TYPE, isLoss, NAME, TOKEN } from './attributes.ts';
import { end, HoldSpan, recordedContext, SpanBatcher } from './hold-span.ts';
import { type Holder, holderOf } from './holder.ts';

/**
 * Only longer waits ask who holds the lock. A busy lock has many short waits, and each request costs the
 * server time.
 */
const LOOKUP_AFTER_MS = 10;

/** The traced holds of all instances in this process. */
const traced = new Registry<HoldSpan>();

export class Spans {
  private readonly batcher: SpanBatcher = new SpanBatcher();

  constructor(
    private readonly session: Session,
    private readonly tracer: Tracer,
  ) {}

  hold(hold: ObservedHold, template: string): ((end: HoldEnd) => void) | undefined {
    const parent = recordedContext();
    if (parent === undefined) return undefined;
    const span = new HoldSpan(this.session, this.tracer, parent, hold, template);
    traced.add(span);
    return ({ how }) => {
      traced.delete(span);
      span.endedAt = performance.now();
      span.error = isLoss(how) ? how : undefined;
      this.batcher.add(span);
    };
  }

  /** Creates all pending spans now. */
  flush(): void {
    this.batcher.flush();
  }

  wait(target: Target, template: string): ((end: WaitEnd) => void) | undefined {
    const parent = recordedContext();
    if (parent === undefined) return undefined;
    const span = this.tracer.startSpan(`wait ${template}`, { attributes: { [NAME]: target.name } }, parent);
    const lookup = setTimeout(() => void this.nameHolder(span, target), LOOKUP_AFTER_MS).unref();
    return (how) => {
      clearTimeout(lookup);
      if ('grant' in how) span.setAttribute(TOKEN, how.grant.fencingToken);
      // A skip is an ordinary result of a try, so its span does not get the status of an error.
      if ('error' in how && how.error === TURNED_AWAY) span.setAttribute(ERROR_TYPE, 'skipped').end();
      else end(span, 'error' in how ? reasonOf(how.error) : undefined);
    };
  }

  private async nameHolder(span: Span, target: Target): Promise<void> {
    const holder = await holderOf(this.session, target).catch(() => undefined);
    if (holder === undefined || !span.isRecording()) return;
    span.setAttributes({
      'holdfast.holder.process': holder.process,
      'holdfast.holder.token': holder.fencingToken,
    });
    const link = linkTo(holder, target);
    // `addLink` is new in version 1.9 of the API.
    if (link !== undefined) span.addLink?.({ context: link });
  }
}

function linkTo({ clientId, fencingToken }: Holder, { key }: Target): SpanContext | undefined {
  const matches = ({ session, hold }: HoldSpan) =>
    session.clientId === clientId && hold.fencingToken === fencingToken && hold.target.key === key;
  return traced.all().find(matches)?.span.spanContext();
}

/** The `error.type` of a failed wait. The values match the outcomes of the `waited` event. */
function reasonOf(error: unknown): string {
  if (error instanceof AcquireTimeoutError) return 'timeout';
  if (error instanceof DeadlockError) return 'deadlock';
  return error instanceof HoldfastError ? 'failed' : 'aborted';
}
