/** The names by which a project calls the clients of redlock for Node.js. */
import type { Code, Unit } from '../../syntax/code.ts';
import { walk } from '../../syntax/walk.ts';

/** `redlock` and `getRedlock`, but not `redlockService`, which may report a refusal in another way. */
export const REDLOCK = /redlock$/i;

/** The variables, fields and parameters that have the type `Redlock`, or are assigned a `new Redlock()`. */
export function redlockClientsIn({ top, functions, classes, constants }: Unit): string[] {
  const values: (readonly [string, Code])[] = [...constants, ...classes.flatMap(({ fields }) => [...fields])];
  for (const body of [top, ...functions.map((fn) => fn.body)])
    walk(body, (code) => {
      if (code.is === 'assign' && 'name' in code.target) values.push([code.target.name, code.value]);
    });
  const types = [
    ...values.map(([name, code]) => [name, code.is === 'call' ? code.name : ''] as const),
    ...classes.flatMap((one) => [...one.types]),
    ...[...functions, ...classes].flatMap(({ parameters }) =>
      parameters.map(({ name, type = '' }) => [name, type] as const),
    ),
  ];
  return types.filter(([, type]) => REDLOCK.test(type)).map(([name]) => name);
}
