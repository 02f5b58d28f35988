/** A temporary project in which the built package resolves its peers from another installation. */
import { cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { temporaryFolder } from '../../../../testkit/src/index.ts';

export const ROOT: string = fileURLToPath(new URL('../../../../../', import.meta.url));

export interface Project extends Disposable {
  readonly path: string;
}

/** @param peers a directory whose `node_modules` contains the peers */
export function createProject(peers: string): Project {
  mkdirSync(join(peers, 'node_modules/.cache'), { recursive: true });
  const path = temporaryFolder(join(peers, 'node_modules/.cache'));
  if (peers !== ROOT) {
    for (const part of ['package.json', 'packages/holdfast/bundle', 'packages/holdfast/dist'])
      cpSync(join(ROOT, part), join(path, 'node_modules/holdfast', part), { recursive: true });
    for (const name of ['ioredis', '@types'])
      symlinkSync(join(ROOT, 'node_modules', name), join(path, 'node_modules', name));
  }
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) };
}
