/** Runs before each test file. */
import { inject } from 'vitest';

const luaError = inject('luaError');
if (luaError !== undefined) throw new Error(luaError);
