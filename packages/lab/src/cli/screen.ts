/** Finds out how wide the output may be. */

/** Two actors need at least this width beside each other. */
const LEAST = 56;
const MOST = 132;
/** The width if the output is not a terminal. The table of the marketplace fits in it. */
const PAGE = 113;

/** The width of the text on stdout: that of the terminal, or the value of COLUMNS. */
export function screenWidth(): number {
  const columns = process.stdout.columns || Number(process.env.COLUMNS) || PAGE;
  return Math.min(MOST, Math.max(LEAST, columns));
}
