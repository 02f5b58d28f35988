/** Compares two keys of `RELEASES` by their numbers. As text, 1.10.0 would come before 1.2.0. */
export function isBefore(version: string, other: string): boolean {
  return version.localeCompare(other, 'en', { numeric: true }) < 0;
}
