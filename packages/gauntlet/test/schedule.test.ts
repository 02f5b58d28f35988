import { describe, expect, it } from 'vitest';
import { scheduleOf } from '../src/harness/schedule.ts';

const PLANNED = [
  { fault: 'kill', count: 20 },
  { fault: 'stop', count: 7 },
];

describe('the fault schedule', () => {
  it('is determined by the seed', () => {
    expect(scheduleOf(PLANNED, 5_000, 42)).toEqual(scheduleOf(PLANNED, 5_000, 42));
    expect(scheduleOf(PLANNED, 5_000, 42)).not.toEqual(scheduleOf(PLANNED, 5_000, 43));
  });

  it('spreads the planned faults over the run, in order', () => {
    const schedule = scheduleOf(PLANNED, 5_000, 1);
    const kills = schedule.filter(({ fault }) => fault === 'kill').map(({ atMs }) => atMs);
    expect(kills).toHaveLength(20);
    expect(schedule).toHaveLength(27);
    expect(kills.filter((at) => at < 2_500)).toHaveLength(10);
    expect(schedule.map(({ atMs }) => atMs)).toEqual(schedule.map(({ atMs }) => atMs).sort((a, b) => a - b));
    expect(Math.max(...kills)).toBeLessThanOrEqual(5_000);
  });

  it('gives each fault its own seed', () => {
    const seeds = scheduleOf(PLANNED, 5_000, 1).map(({ seed }) => seed);
    expect(new Set(seeds).size).toBe(seeds.length);
  });
});
