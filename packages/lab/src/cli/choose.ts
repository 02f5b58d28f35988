/** Finds the steps that the arguments of the command line name. */
import { UsageError } from '@holdfast/example-common';
import type { LabStep } from '../report/report.ts';

/** Returns each chosen step once, in the order of the chapter. Each word is an id, a name, or `all`. */
export function chooseSteps(steps: readonly LabStep[], words: readonly string[]): readonly LabStep[] {
  if (words.length === 0) throw new UsageError(`Missing step. ${availableSteps(steps)}`, 2);
  const chosen = new Set(words.flatMap((word) => stepsOf(steps, word)));
  return steps.filter((step) => chosen.has(step));
}

function stepsOf(steps: readonly LabStep[], word: string): readonly LabStep[] {
  if (plain(word) === 'all') return steps;
  const found = steps.filter(({ id, name }) => [id, name].some((text) => plain(text) === plain(word)));
  if (found.length > 0) return found;
  throw new UsageError(`Unknown step “${word}”. ${availableSteps(steps)}`, 2);
}

function availableSteps(steps: readonly LabStep[]): string {
  return `Available: ${steps.map(({ id, name }) => `${id} (${name})`).join(', ')}; or all.`;
}

/** Normalises a name, so that "Simple lock" and simple-lock are the same. */
function plain(text: string): string {
  return text
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, ' ')
    .trim();
}
