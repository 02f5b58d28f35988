/** `holdfast-lab market`. */
import { bad, type Cleanup, dim, good, jsonDocument, wrap } from '@holdfast/example-common';
import { isLoopback, type Setting, settingOf } from '../market/setting.ts';
import { chapterComparison } from '../report/market-comparison.ts';
import type { Expectation, Finding, MarketFigures, MarketReport } from '../report/market-report.ts';
import { outcomesOf } from '../report/market-view.ts';
import { page } from '../report/page.ts';
import { checkHtmlFile, writeHtmlFile } from './html-file.ts';
import type { MarketOptions } from './options.ts';
import { Progress } from './progress.ts';
import { screenWidth } from './screen.ts';
import { findOwnServer } from './server.ts';

export interface Market {
  run(options: {
    seconds: number;
    roundTripMs: number;
    onProgress: (progress: MarketProgress) => void;
  }): Promise<MarketFigures>;
  /** @param width in characters */
  table(result: MarketFigures, width: number): string;
  /** The sentences that explain the table. */
  legend(result: MarketFigures): readonly string[];
  claims(result: MarketFigures): readonly Expectation[];
  expectations(result: MarketFigures): readonly Expectation[];
  findings(result: MarketFigures): readonly Finding[];
}

interface MarketProgress {
  readonly done: number;
  readonly of: number;
  /** The cell that begins now; `undefined` at the end. */
  readonly now: (Setting & { readonly label: string }) | undefined;
}

export async function marketCommand(
  { market }: { market: Market },
  options: MarketOptions,
  cleanup: Cleanup,
): Promise<number> {
  checkHtmlFile(options.html);
  const measured = await measureMarket(market, options, cleanup);
  process.stdout.write(options.json ? jsonDocument(marketJson(measured)) : marketText(market, measured));
  writeHtmlFile(options.html, () => page({ market: measured }));
  // An expectation about times that does not hold is not a failure.
  return measured.result.failures.length > 0 ? 1 : 0;
}

export async function measureMarket(
  market: Market,
  { seconds, roundTrip }: MarketOptions,
  cleanup: Cleanup,
): Promise<MarketReport> {
  await findOwnServer();
  let progress: Progress | undefined;
  cleanup.add(() => progress?.clear());
  const onProgress = ({ of, now }: MarketProgress) => {
    progress?.end();
    progress ??= new Progress(of);
    if (now) progress.begin(`${now.label}, ${settingOf(now)}`);
  };
  const result = await market.run({ seconds, roundTripMs: roundTrip, onProgress });
  return {
    result,
    claims: market.claims(result),
    expectations: market.expectations(result),
    findings: market.findings(result),
  };
}

/** The network's rows have their own field, since scripts identify a row of `cells` by strategy and load. */
export function marketJson({ result, expectations, claims, findings }: MarketReport): object {
  const rows = (keep: (row: Setting) => boolean) => ({
    cells: result.cells.filter(keep),
    failures: result.failures.filter(keep),
  });
  const network = rows((row) => !isLoopback(row));
  return { ...result, ...rows(isLoopback), expectations, network, claims, findings };
}

export function marketText(market: Market, report: MarketReport): string {
  const { result } = report;
  const held = outcomesOf(report).flatMap((one) => item(one.holds ? good('✓') : bad('✗'), one));
  const found = report.findings.flatMap((one) => item('•', one));
  const legend = market.legend(result).flatMap((sentence) => wrap(sentence, screenWidth()));
  const comparison = chapterComparison(result).flatMap((sentence) => wrap(sentence, screenWidth()));
  const paragraphs = [[market.table(result, screenWidth()), ...legend], comparison, held, found];
  return `${paragraphs
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')}\n`;
}

/** The lines of one verdict in a list. */
function item(mark: string, { text, why }: Pick<Expectation, 'text' | 'why'>): string[] {
  const [first = '', ...more] = wrap(text, screenWidth() - 2);
  const reason = why === undefined ? [] : wrap(`Why: ${why}`, screenWidth() - 2).map(dim);
  return [`${mark} ${first}`, ...[...more, ...reason].map((line) => `  ${line}`)];
}
