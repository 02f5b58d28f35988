/** What the CLI shares with the dashboard. Not public API: it is bundled into the CLI, and is not among the package's exports. */
export * from './admin/audit-log.ts';
export * from './admin/hold-summaries.ts';
export * from './admin/keyspace.ts';
export { type Client, wireArguments } from './clients/client.ts';
export { publicHolderOf, valueParts } from './protocol/holder-id.ts';
export { lockKeys, processKey } from './protocol/keys.ts';
