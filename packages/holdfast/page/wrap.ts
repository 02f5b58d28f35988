/** Breaks a text into lines for the wait-for graph, since SVG does not wrap. */

const context = document.createElement('canvas').getContext('2d');
const graphemes = new Intl.Segmenter();

/** Lines end after a separator if they can. Joined, they give the text again. */
export function wrap(text: string, { font, width }: { font: string; width: number }): string[] {
  if (context === null) return [text];
  context.font = font;
  const fits = (line: string) => context.measureText(line).width <= width;
  const pieces = text
    .split(/(?<=[\s:/_-])/)
    .flatMap((word) => (fits(word) ? word : Array.from(graphemes.segment(word), ({ segment }) => segment)));
  const lines: string[] = [];
  let line = '';
  for (const piece of pieces) {
    if (line !== '' && !fits(line + piece)) {
      lines.push(line);
      line = '';
    }
    line += piece;
  }
  return [...lines, line];
}
