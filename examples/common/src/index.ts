export { type Backend, findBackend, requireBackend } from './backend.ts';
export { Cleanup } from './cleanup.ts';
export { machineNow } from './machine-clock.ts';
export { type Block, chooseOutput, type Output, type OutputFactory } from './output.ts';
export { bad, dim, good, ms, number, paint, type Style } from './paint.ts';
export { jsonDocument, runProgram, runToEnd } from './program.ts';
export { UsageError } from './redis-url.ts';
export { type BaseReport, type ReportOf, Reports } from './reports.ts';
export { WorkerHandle } from './worker-handle.ts';
