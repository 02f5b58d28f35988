/**
 * The reviewer's own files. This module is in `dist/` in `@holdfast/review`, and part of `bundle/main.js` in
 * `holdfast`. Both folders are at the same depth, so only here is a path from `import.meta.url` right in both.
 */
import { fileURLToPath } from 'node:url';

const at = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

export const PROGRAM: string = at('main.js');
export const DRAWINGS: string = at('../drawings.json');

/** A WebAssembly module, compressed with Brotli by `scripts/build/grammars.mjs`. */
export const grammarFile = (language: string): string => at(`../grammars/${language}.wasm.br`);
