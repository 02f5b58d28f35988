/** A free lock inside a span of the application. Nothing is exported. */
import type { Case, Side } from '../case.ts';
import { newName, noWork, withHoldfast } from '../sides.ts';

const traced = (isInstrumented: boolean): Side =>
  withHoldfast(async (holdfast) => {
    const { context } = await import('@opentelemetry/api');
    const { AsyncLocalStorageContextManager } = await import('@opentelemetry/context-async-hooks');
    const { MeterProvider, MetricReader } = await import('@opentelemetry/sdk-metrics');
    const { TracerProvider } = await import('@opentelemetry/sdk-trace');
    const { instrument } = await import('holdfast/opentelemetry');

    /** Without a reader, the SDK would record no metrics. */
    class IdleReader extends MetricReader {
      protected async onForceFlush(): Promise<void> {}
      protected async onShutdown(): Promise<void> {}
    }

    context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
    const meterProvider = new MeterProvider({ readers: [new IdleReader()] });
    const tracerProvider = new TracerProvider();
    if (isInstrumented) instrument(holdfast, { meterProvider, tracerProvider });
    const tracer = tracerProvider.getTracer('app');
    return () =>
      tracer.startActiveSpan('request', (span) =>
        holdfast
          .lock(newName())
          .use(noWork)
          .finally(() => span.end()),
      );
  });

export const OPENTELEMETRY: Case = {
  name: 'OpenTelemetry',
  peer: 'Holdfast without instrument()',
  ours: traced(true),
  theirs: traced(false),
};
