/** Finds out how wide the output may be. */

/** Two actors need at least this width beside each other. */
const MIN_WIDTH = 56;
const MAX_WIDTH = 132;
/** The width if the output is not a terminal. The table of the marketplace fits in it. */
const PAGE = 113;

/** The width of the text on stdout: that of the terminal, or the value of COLUMNS. */
export function screenWidth(): number {
  const columns = process.stdout.columns || Number(process.env.COLUMNS) || PAGE;
  return Math.min(MAX_WIDTH, Math.max(MIN_WIDTH, columns));
}
