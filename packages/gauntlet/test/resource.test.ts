import { describe, expect, it } from 'vitest';
import { FencedResource } from '../src/resource/fenced.ts';

const access = (id: string, token: number, what: 'enter' | 'leave' = 'enter') =>
  ({ id, name: 'a', what, permits: 1, slots: [[0, token]] }) as const;
const accepted = (resource: FencedResource, ...args: Parameters<typeof access>) =>
  resource.apply(1, access(...args))[0]?.accepted;

describe('the resource', () => {
  it('rejects a stale token and accepts a repeated one', () => {
    const resource = new FencedResource({ fenced: true });
    expect(accepted(resource, 'A', 5)).toBe(true);
    expect(accepted(resource, 'B', 7)).toBe(true);
    expect(accepted(resource, 'A', 5, 'leave')).toBe(false);
    expect(accepted(resource, 'B', 7, 'leave')).toBe(true);
  });

  it('accepts every token when fencing is off', () => {
    const resource = new FencedResource({ fenced: false });
    expect([accepted(resource, 'B', 7), accepted(resource, 'A', 5)]).toEqual([true, true]);
  });

  it('counts concurrent holders, excluding dead processes', () => {
    const resource = new FencedResource({ fenced: true });
    resource.apply(1, access('A', 1));
    resource.apply(2, access('B', 2));
    expect(resource.holders('a')).toEqual([1, 2]);
    resource.removeProcess(1);
    resource.apply(3, access('C', 3));
    expect(resource.holders('a')).toEqual([2, 3]);
    expect(resource.peak).toEqual({ a: 2 });
  });
});
