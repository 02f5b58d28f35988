/**
 * The span of a hold. Making a single span takes a tenth of the time of a free lock, and many in a row take a fraction of that for each. So
 * if holds end in quick succession, their spans are made together a moment later, with their real times.
 */
import { type Context, context, type Span, SpanStatusCode, type Tracer, trace } from '@opentelemetry/api';
import type { ObservedHold } from '../../session/observer.ts';
import type { Session } from '../../session/session.ts';
import type { Registered } from '../../util/registry.ts';
import { ERROR_TYPE, NAME, TOKEN } from './attributes.ts';

/** The active context; `undefined` if there is no span in it that is being recorded. */
export function recordedContext(): Context | undefined {
  const around = context.active();
  return trace.getSpan(around)?.isRecording() ? around : undefined;
}

export function end(span: Span, error: string | undefined, at?: number): void {
  if (error !== undefined) span.setAttribute(ERROR_TYPE, error).setStatus({ code: SpanStatusCode.ERROR });
  span.end(at);
}

export class HoldSpan implements Registered {
  place = -1;
  endedAt = 0;
  error: string | undefined;
  private made: Span | undefined;
  private readonly startedAt: number = performance.now();

  constructor(
    readonly session: Session,
    private readonly tracer: Tracer,
    private readonly around: Context,
    readonly hold: ObservedHold,
    private readonly template: string,
  ) {}

  /** The span. It is made now if something links to it before the hold has ended. */
  get span(): Span {
    this.made ??= this.make();
    return this.made;
  }

  end(): void {
    end(this.span, this.error, this.endedAt);
  }

  private make(): Span {
    const { hold, template, startedAt: startTime } = this;
    const attributes = { [NAME]: hold.target.name, [TOKEN]: hold.fencingToken };
    return this.tracer.startSpan(`hold ${template}`, { attributes, startTime }, this.around);
  }
}

/** Holds that end within this time of each other are in quick succession. */
const QUICK_MS = 10;
const TOGETHER_MS = 50;
const MOST = 200;

export class LateSpans {
  private waiting: HoldSpan[] = [];
  private lastAt = Number.NEGATIVE_INFINITY;

  add(one: HoldSpan): void {
    const isQuick = one.endedAt - this.lastAt < QUICK_MS;
    this.lastAt = one.endedAt;
    this.waiting.push(one);
    if (!isQuick || this.waiting.length >= MOST) this.flush();
    else if (this.waiting.length === 1) setTimeout(() => this.flush(), TOGETHER_MS);
  }

  flush(): void {
    const { waiting } = this;
    this.waiting = [];
    for (const one of waiting) one.end();
  }
}
