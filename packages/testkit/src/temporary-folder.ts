import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

let folders = new DisposableStack();

/** Makes an empty folder in `parent`, and returns its path. It is removed after the test file's last hook. */
export function temporaryFolder(parent: string = tmpdir()): string {
  return folders.use(mkdtempDisposableSync(join(parent, 'holdfast-'))).path;
}

/** Vitest's setup file calls this. A handler at exit would not do, since Vitest kills a slow worker. */
export function removeTemporaryFolders(): void {
  folders.dispose();
  folders = new DisposableStack();
}
