/** Formats times, processes and names. */
import type { ProcessInfo } from './data.ts';

export function formatDuration(ms: number): string {
  const s = Math.max(0, ms) / 1_000;
  if (s < 10) return `${s.toFixed(1)} s`;
  if (s < 120) return `${Math.round(s)} s`;
  if (s < 7_200) return `${Math.round(s / 60)} min`;
  if (s < 172_800) return `${Math.round(s / 3_600)} h`;
  return `${Math.round(s / 86_400)} days`;
}

/** For statistics, which are often far below a second. */
export function formatHoldTime(ms: number): string {
  return ms < 1_000 ? `${Math.ceil(ms)} ms` : formatDuration(ms);
}

/** `host/pid`, or the client id if the host is unknown. */
export function hostAndPid({ host, pid, clientId }: ProcessInfo): string {
  return visible(host === undefined ? clientId : `${host}/${pid ?? '?'}`);
}

/** The label of a process, or else its address. */
export function nameOf(info: ProcessInfo): string {
  return info.label === undefined ? hostAndPid(info) : visible(info.label);
}

export function describeProcess(info: ProcessInfo): string {
  return info.label === undefined ? hostAndPid(info) : `${nameOf(info)} (${hostAndPid(info)})`;
}

/** Escapes control and bidirectional characters, and marks leading and trailing spaces. */
export function visible(text: string): string {
  return text
    .replace(
      /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu,
      (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
    )
    .replace(/^ +| +$/g, (spaces) => '␣'.repeat(spaces.length));
}

const UUID = /([\da-f]{8}(?:-?[\da-f]{4}){3}-?[\da-f]{12,})/i;

/** What is left of a UUID at least. It keeps both of its ends, because some versions vary mainly in one. */
const SHORT_UUID = { head: 8, tail: 4 };
/** A text is cut to this length before the next one is touched. */
const LEGIBLE_LENGTH = 8;

/**
 * Shortens a name to `max` characters, and keeps what tells it from its neighbours. Its UUIDs lose their
 * middles first, and then the texts around them do, beginning with the longest.
 */
export function shorten(name: string, max: number): string {
  const parts = name.split(UUID).map((text, i) => ({ text, isUuid: i % 2 === 1, room: [...text].length }));
  let excess = [...name].length - max;
  const cut = (part: { room: number }, least: number): void => {
    const count = Math.max(0, Math.min(excess, part.room - least));
    part.room -= count;
    excess -= count;
  };
  for (const part of parts) if (part.isUuid) cut(part, SHORT_UUID.head + 1 + SHORT_UUID.tail);
  const texts = parts.filter(({ isUuid }) => !isUuid).sort((a, b) => b.room - a.room);
  for (let least = LEGIBLE_LENGTH; least > 0; least--) for (const part of texts) cut(part, least);
  const shown = parts.map(({ text, isUuid, room }) =>
    withoutMiddle(text, room, isUuid ? SHORT_UUID.tail : undefined),
  );
  // A name with many UUIDs can still be too long.
  return withoutMiddle(shown.join(''), max);
}

function withoutMiddle(text: string, max: number, tail = Math.floor(max / 2)): string {
  const characters = [...text];
  if (characters.length <= max) return text;
  return [...characters.slice(0, max - 1 - tail), '…', ...characters.slice(characters.length - tail)].join(
    '',
  );
}

export function clockTime(ms: number): string {
  return new Date(ms).toLocaleTimeString([], { hour: '2-digit', minute: '2-digit', second: '2-digit' });
}

export function pluralise(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? one : many}`;
}
