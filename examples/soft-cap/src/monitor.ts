/* Measures concurrency at the database, which sees only fencing tokens. */
import { Phase } from './phase.ts';

export class Monitor {
  /** Queries whose sender hung up before the response. */
  interrupted = 0;
  private readonly running = new Set<number>();
  private readonly finished = new Set<number>();
  private phase = new Phase(0, 0);

  get count(): number {
    return this.running.size;
  }

  get total(): number {
    return this.running.size + this.finished.size;
  }

  /** Starts measuring a new limit. `setHolders` supplies the existing holders. */
  beginPhase(limit: number): Phase {
    this.phase = new Phase(limit, this.count);
    return this.phase;
  }

  /** @param tokens of all who held a permit right after the limit of this phase had been set */
  setHolders(tokens: readonly number[]): void {
    const unfinished = tokens.filter((token) => !this.finished.has(token));
    this.phase.setHolders(new Set(unfinished), tokens.length, this.count);
  }

  begin(token: number): void {
    this.running.add(token);
    this.phase.begun(token, this.count);
  }

  end(token: number): void {
    this.running.delete(token);
    this.finished.add(token);
    this.phase.ended(token, this.count);
  }
}
