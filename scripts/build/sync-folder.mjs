import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * Makes `folder` contain exactly these files. Only changed files are written, atomically, so that a program
 * or a compiler can start during a build.
 *
 * @param {string} folder
 * @param {Map<string, string | Buffer>} files The content of each file, by its path relative to the folder.
 */
export function syncFolder(folder, files) {
  const wanted = new Map([...files].map(([path, content]) => [join(folder, path), Buffer.from(content)]));
  for (const [file, content] of wanted) {
    if (existsSync(file) && readFileSync(file).equals(content)) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(`${file}.${process.pid}`, content);
    renameSync(`${file}.${process.pid}`, file);
  }
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const file = join(entry.parentPath, entry.name);
    if (entry.isFile() && !wanted.has(file)) rmSync(file);
  }
}
