export interface Entry {
  readonly member: string;
  readonly score: number;
}

/** By score, then by member: its bytes, not its UTF-16 units. */
function compare(a: Entry, b: Entry): number {
  if (a.score !== b.score) return a.score - b.score;
  return a.member === b.member ? 0 : Buffer.compare(Buffer.from(a.member), Buffer.from(b.member));
}

export class SortedSet {
  private readonly byMember = new Map<string, Entry>();
  private readonly inOrder: Entry[] = [];

  get size(): number {
    return this.inOrder.length;
  }

  score(member: string): number | undefined {
    return this.byMember.get(member)?.score;
  }

  set(member: string, score: number): void {
    this.delete(member);
    const entry = { member, score };
    this.byMember.set(member, entry);
    this.inOrder.splice(this.place(entry), 0, entry);
  }

  delete(member: string): boolean {
    const entry = this.byMember.get(member);
    if (entry === undefined) return false;
    this.inOrder.splice(this.place(entry), 1);
    return this.byMember.delete(member);
  }

  rank(member: string): number | undefined {
    const entry = this.byMember.get(member);
    return entry && this.place(entry);
  }

  slice(from: number, to: number): Entry[] {
    return this.inOrder.slice(from, to);
  }

  /** The index of the first entry for which `reached` is true. It must also be true for all later entries. */
  countBefore(reached: (entry: Entry) => boolean): number {
    let low = 0;
    let high = this.inOrder.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (reached(this.inOrder[middle] as Entry)) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  private place(entry: Entry): number {
    return this.countBefore((other) => compare(other, entry) >= 0);
  }
}
