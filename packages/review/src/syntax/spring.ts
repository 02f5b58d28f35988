/** The fields and parameters in Java and Kotlin that Spring fills from the configuration. */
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
