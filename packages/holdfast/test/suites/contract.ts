/** The contract that every backend and client must satisfy. */
import { adoptionContract } from './adoption-contract.ts';
import type { Backend } from './backend.ts';
import { cooldownContract } from './cooldown-contract.ts';
import { defaultCooldownContract } from './default-cooldown-contract.ts';
import { lockContract } from './lock-contract.ts';
import { readWriteContract } from './read-write-contract.ts';
import { recipesContract } from './recipes-contract.ts';
import { semaphoreContract } from './semaphore-contract.ts';
import { severalContract } from './several-contract.ts';
import { sharedCooldownContract } from './shared-cooldown-contract.ts';
import { wakeUpContract } from './wake-up-contract.ts';

export function contract(
  title: string,
  start: () => Promise<Backend>,
  slots?: 'lowest' | 'any',
  { readsAndWrites = true } = {},
): void {
  lockContract(title, start, slots === 'any');
  semaphoreContract(title, start, slots);
  severalContract(title, start);
  adoptionContract(title, start, slots !== 'any' && readsAndWrites);
  cooldownContract(title, start, slots === 'any');
  sharedCooldownContract(title, start, slots !== 'any' && readsAndWrites);
  defaultCooldownContract(title, start, {
    isQuorum: slots === 'any',
    hasReadWrite: slots !== 'any' && readsAndWrites,
  });
  recipesContract(title, start, slots === 'any');
  // A quorum has no read-write lock.
  if (slots !== 'any' && readsAndWrites) readWriteContract(title, start);
  wakeUpContract(title, start, { isQuorum: slots === 'any', readsAndWrites });
}
