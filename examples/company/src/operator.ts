/* A status snapshot, from the same data as `holdfast ls` and `holdfast show`. */
import type { Holdfast } from 'holdfast';

export type Operator = Holdfast;

export async function see(holdfast: Operator): Promise<string> {
  try {
    const [leader, bank] = await Promise.all([
      holdfast.inspect('leader'),
      holdfast.semaphore('bank').inspect(),
    ]);
    const who = leader.holder?.label ?? (leader.state === 'free' ? 'nobody' : 'an unknown process');
    return `${who} leads; bank ${bank.held}/${bank.limit ?? '?'}, ${bank.queueLength} waiting`;
  } catch (error) {
    return (error as Error).message;
  }
}
