/** The HTML report: each finding with the lab's diagram of its shortest failing interleaving. */

import { readFileSync } from 'node:fs';
import type { DetailedFinding } from '../finding.ts';
import { DRAWINGS } from '../own-files.ts';
import type { Fault } from '../rules/fault.ts';
import { EXTEND, RELEASE } from '../rules/fixes.ts';
import type { Scan } from '../scan.ts';
import { type Bug, bugsOf, fixesOf, furtherReasonsOf } from './bugs.ts';
import { caveatSections } from './inventory.ts';
import { summary } from './summary.ts';

/** Made by `scripts/generate/drawings.mjs`. */
interface Drawings {
  readonly server: string;
  readonly style: string;
  /** The legend. */
  readonly key: string;
  readonly drawings: Readonly<
    Record<
      Fault,
      {
        readonly about: string;
        readonly why: string;
        readonly orders: number;
        readonly bad: number;
        readonly svg: string;
      }
    >
  >;
}

/** The content security policy: no external resources, scripts or requests. */
const POLICY = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";
const STYLE = `
pre { overflow-x: auto; padding: .6rem .8rem; border: 1px solid var(--rule); border-radius: 8px; background: var(--panel);
  font: .85rem/1.5 ui-monospace, "DejaVu Sans Mono", Menlo, Consolas, monospace; }
pre.places { white-space: pre-wrap; overflow-wrap: anywhere; }
pre mark { background: var(--wrong); color: inherit; display: block; }
article { border-top: 1px solid var(--rule); margin-top: 1.6rem; }`;

export function page(scan: Scan): string {
  const drawn = JSON.parse(readFileSync(DRAWINGS, 'utf8')) as Drawings;
  const bugs = bugsOf(scan.findings);
  const faults = [...new Set(bugs.map(([{ fault }]) => fault))];
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Redis locks in this code</title>
<style>${drawn.style}${STYLE}</style>
</head>
<body>
<header>
<h1>Redis locks in this code</h1>
${summary(scan)
  .map((line) => `<p>${escaped(line)}</p>`)
  .join('\n')}
</header>
<main>
${faults.map((fault) => section(fault, bugs, drawn)).join('\n')}
${faults.length > 0 ? scripts(scan.findings) + drawn.key : ''}
${caveatSections(scan)
  .map(
    ({ title, rows, check = '' }) =>
      `${title ? `<h2>${escaped(title)}</h2>` : ''}<p>${escaped(check)}</p><pre class="places">${escaped(rows.join('\n'))}</pre>`,
  )
  .join('\n')}
</main>
</body>
</html>
`;
}

function section(fault: Fault, bugs: readonly Bug[], { drawings, server }: Drawings): string {
  const all = bugs.filter(([one]) => one.fault === fault);
  const first = all[0]?.[0];
  const { about, why, orders, bad, svg } = drawings[fault];
  return `<section id="${fault}">
<h2>${escaped(first?.title ?? fault)}</h2>
<p>${escaped(first?.why ?? '')}</p>
${all.map(article).join('\n')}
<h3>How it breaks</h3>
<p>${escaped(about)} On ${escaped(server)}, ${bad} of ${orders} interleavings of these commands fail. This is the shortest.</p>
<p class="why">${escaped(why)}</p>
<div class="scroll drawing" tabindex="0" role="region" aria-label="Sequence diagram">${svg}</div>
</section>`;
}

function article(bug: Bug): string {
  return `<article>
${bug.map(excerpt).join('\n')}
${[...furtherReasonsOf(bug), ...fixesOf(bug).map((fix) => `Fix: ${fix}`)]
  .map((text) => `<p>${escaped(text)}</p>`)
  .join('\n')}
</article>`;
}

function excerpt({ file, line, fault, sure, code, context }: DetailedFinding): string {
  const rows = code.map(({ line: at, text }) => {
    const row = `${String(at).padStart(5)}  ${escaped(text)}`;
    return at === line ? `<mark>${row}</mark>` : `${row}\n`;
  });
  return `<h3>${escaped(file)}:${line} <span class="small">${fault}, ${sure}${context ? `, ${context}` : ''}</span></h3>
<pre>${rows.join('')}</pre>`;
}

function scripts(findings: readonly DetailedFinding[]): string {
  const used = [
    ['RELEASE', RELEASE],
    ['EXTEND', EXTEND],
  ].filter(([name = '']) => findings.some(({ fix }) => fix.includes(name)));
  if (used.length === 0) return '';
  return `<section><h2>Lua scripts</h2><pre>${used.map(([name, text]) => `${name} = "${escaped(text ?? '')}"`).join('\n')}</pre></section>`;
}

function escaped(text: string): string {
  return text.replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);
}
