/** Runs before each test file. */
import { afterAll, inject } from 'vitest';
import { removeTemporaryFolders } from '../../packages/testkit/src/temporary-folder.ts';

const luaError = inject('luaError');
if (luaError !== undefined) throw new Error(luaError);

afterAll(removeTemporaryFolders);
