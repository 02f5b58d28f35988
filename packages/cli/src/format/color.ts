/** Terminal colours. `styleText` checks for a TTY and honours NO_COLOR. */
import { styleText } from 'node:util';

type Format = Extract<Parameters<typeof styleText>[0], string>;

export function color(format: Format, text: string): string {
  return styleText(format, text, { stream: process.stdout });
}

export const good = (text: string): string => color('green', text);
export const bad = (text: string): string => color('red', text);
export const warn = (text: string): string => color('yellow', text);
export const bold = (text: string): string => color('bold', text);
export const dim = (text: string): string => color('dim', text);
