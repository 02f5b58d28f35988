/** The builds of the library that a worker can run. */
import type { RELEASES } from '@holdfast/testkit';

export const WORKING_COPY = 'working copy';

export type ReleasedVersion = keyof typeof RELEASES;
export type Version = ReleasedVersion | typeof WORKING_COPY;

export interface ReleasedBuild {
  readonly version: ReleasedVersion;
  /** The path of the library's bundle. */
  readonly module: string;
}
