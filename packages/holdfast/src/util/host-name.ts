import os from 'node:os';

declare const Deno: { permissions: { querySync(permission: object): { state: string } } } | undefined;

/** `undefined` if the runtime refuses to tell, like Deno without `--allow-sys`. */
export function hostName(): string | undefined {
  try {
    // In a terminal, Deno would block the process with a prompt.
    if (
      typeof Deno === 'object' &&
      Deno.permissions.querySync({ name: 'sys', kind: 'hostname' }).state !== 'granted'
    )
      return undefined;
    return os.hostname();
  } catch {
    return undefined;
  }
}
