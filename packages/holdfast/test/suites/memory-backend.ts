import { Holdfast, MemoryServer } from '../../src/index.ts';
import type { Backend } from './backend.ts';

export async function memoryBackend(): Promise<Backend> {
  const server = new MemoryServer();
  return { open: async (options = {}) => Holdfast.inMemory({ ...options, server }), end: async () => {} };
}
