import { DEFAULT_SETTINGS, type LeaseOptions, type LeaseSettings, withLeaseOptions } from '../options.ts';

/** The settings of a recipe's lock. Of the instance's defaults, it inherits only those that the recipe names. */
export function recipeSettings(
  inherited: Partial<LeaseSettings>,
  options: LeaseOptions | undefined,
): LeaseSettings {
  return withLeaseOptions({ ...DEFAULT_SETTINGS, ...inherited }, options, 'lock');
}
