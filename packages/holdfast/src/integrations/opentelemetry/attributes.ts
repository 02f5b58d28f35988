/** The attributes that metrics and spans share. */
import type { HoldEnd } from '../../session/observer.ts';

export const TEMPLATE = 'holdfast.template';
/** The lock's own name, only on spans; metrics and the names of spans have the template. */
export const NAME = 'holdfast.name';
export const TOKEN = 'holdfast.token';
export const ERROR_TYPE = 'error.type';

export function isLoss(how: HoldEnd['how']): boolean {
  return how !== 'released' && how !== 'detached';
}
