/** Source code that may hold a lock, but was not read. Generated and binary files are not source code. */
import type { Scan } from '../scan.ts';
import { isSilenced } from '../silence/doubts.ts';

interface UnreadPlace {
  readonly file: string;
  /** The syntax error, or the first line that suggests a lock. */
  readonly line?: number;
  readonly reason: string;
  readonly check: string;
}

const BY_HAND = 'Check the locks in this code yourself.';
const PERMISSIONS = 'Check that it exists and that you have permission to read it.';
const FILES = [
  ['too large', 'Check it for locks. A file of up to 3 MB is reviewed if you name it on the command line.'],
  ['minified', 'Check that its original source is reviewed, or name it on the command line.'],
  ['binary or UTF-16 without a BOM', 'Check its encoding, and save it as UTF-8.'],
  ['not readable', PERMISSIONS],
  ['unsupported language', BY_HAND],
] as const;
const FOLDERS = [
  ['submodule not checked out', 'Check out the submodule, and run the review again.'],
  ['not readable', PERMISSIONS],
] as const;

export function unreadFiles(scan: Scan): UnreadPlace[] {
  const { broken, skipped } = scan;
  return [
    ...broken.map((file) => ({ file, reason: 'only partially parsed', check: BY_HAND })),
    ...FILES.flatMap(([reason, check]) =>
      (skipped.get(reason) ?? []).map((file) => ({ file, reason, check })),
    ),
  ].filter((place) => openLines(scan, place).length > 0);
}

export function unreadFolders({ unlisted }: Scan): UnreadPlace[] {
  return FOLDERS.flatMap(([reason, check]) =>
    (unlisted.get(reason) ?? []).map((file) => ({ file, reason, check })),
  );
}

export function unreadPlaces(scan: Scan): UnreadPlace[] {
  return [...unreadFiles(scan), ...unreadFolders(scan)].flatMap((place) => openLines(scan, place));
}

/** Its lines that no comment silences, or the place itself if no line is known. */
function openLines({ unreadLines, silencedDoubts }: Scan, place: UnreadPlace): UnreadPlace[] {
  const places = unreadLines.get(place.file)?.map((line) => ({ ...place, line })) ?? [place];
  return places.filter((one) => !isSilenced(silencedDoubts, 'unread', one));
}
