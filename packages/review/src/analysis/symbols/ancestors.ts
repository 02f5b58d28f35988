/** Which classes and modules a class inherits from. */
import type { Class } from '../../syntax/code.ts';

/** Whether Ruby's `include A::B` names the module. The name is relative to any enclosing namespace. */
export function namesModule(reference: string, from: Class, module: Class): boolean {
  const wanted = module.path.join('::');
  return (
    reference.replace(/^::/, '') === wanted ||
    from.path.some((_, i) => [...from.path.slice(0, i + 1), reference].join('::') === wanted)
  );
}

export function inheritsFrom(child: Class, other: Class): boolean {
  return child.parents.includes(other.name) || child.mixins.some((one) => namesModule(one, child, other));
}

/** The unqualified names of its parents and modules. */
export function ancestorNames({ parents, mixins }: Class): string[] {
  return [...mixins.map((one) => one.replace(/.*::/, '')), ...parents];
}
