/** The fields and parameters in Java and Kotlin that Spring fills from the configuration. */
import { DURATION } from '../vocabulary.ts';
import type { Reader } from './reader.ts';
import { child, type Tree } from './tree.ts';

export function isConfigured(modifiers: Tree | undefined, reader: Reader): boolean {
  return modifiers?.type.endsWith('modifiers') === true && /@(\w+:)?Value\(/.test(reader.text(modifiers));
}

/** Records a field with `@Value`. A string that has an initial value is left out, since it may name a key. */
export function noteSetting(name: string, declaration: Tree, reader: Reader): void {
  const { owner } = reader;
  const initial = owner?.fields.get(name);
  const isText = initial?.is === 'text' || (initial?.is === 'constant' && typeof initial.value === 'string');
  if (!isText && isConfigured(child(declaration, 'modifiers'), reader)) owner?.settings.add(name);
}

/** Records the durations of a class with `@ConfigurationProperties`, except its constants. */
export function noteBoundFields(declaration: Tree, reader: Reader): void {
  const { owner } = reader;
  if (!owner || !reader.text(child(declaration, 'modifiers')).includes('@ConfigurationProperties')) return;
  for (const name of owner.types.keys())
    if (DURATION.test(name) && name !== name.toUpperCase()) owner.settings.add(name);
}
