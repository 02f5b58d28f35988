import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { Templates } from '../../src/hold-times/templates.ts';

const seeds = Array.from({ length: 1_000 }, (_, i) => createHash('sha256').update(String(i)).digest());
const encode = (seed: Buffer, alphabet: string, length: number) =>
  [...seed.subarray(0, length)].map((byte) => alphabet[byte % alphabet.length]).join('');
const BASE36 = '0123456789abcdefghijklmnopqrstuvwxyz';

const ids: Record<string, (seed: Buffer) => string> = {
  uuid: (seed) => seed.toString('hex', 0, 16).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
  nanoid: (seed) => seed.toString('base64url').slice(0, 21),
  base64url: (seed) => seed.toString('base64url'),
  objectId: (seed) => seed.toString('hex', 0, 12),
  ulid: (seed) => `01${encode(seed, '0123456789ABCDEFGHJKMNPQRSTVWXYZ', 24)}`,
  cuid: (seed) => `c${encode(seed, BASE36, 24)}`,
  base62: (seed) => encode(seed, BASE36 + BASE36.slice(10).toUpperCase(), 14),
};

test.each(Object.entries(ids))('names that differ in a %s are one group', (_, id) => {
  for (const template of [
    '*',
    'order:*',
    'order_*',

    'order-*-shipping',
    'tenant/*/sendInvoice',
  ]) {
    const templates = new Templates();
    const groups = new Set(seeds.map((seed) => templates.of(template.replace('*', id(seed)))));
    expect.soft([...groups]).toEqual([template]);
  }
});

test('nanoids that end like the word before them share one coarser group', () => {
  const templates = new Templates();
  const groups = seeds.map((seed) => templates.of(`order-item-${ids.nanoid?.(seed)}`));
  expect([...new Set(groups)]).toEqual(['order-item-*', 'order-*']);
});

test('an id whose position is ambiguous does not get a group of its own', () => {
  expect(new Templates().of('order-kac_GXR8Z5jdHi6BxmyTq-pay')).toBe('order-*');
});

test.each([
  'job:sendWelcomeEmailToUser',
  'job:exportCSVToBucket',
  'job:send-the-daily-report',
  'SEND_DAILY_REPORT',
  'sync_CRM_to_ERP_via_API',
  'BillingService.parseXMLHttpRequest',
])('%s contains no id', (name) => {
  expect(new Templates().of(name)).toBe(name);
});

test('the previous name never changes the group of a name with a UUID', () => {
  for (const seed of seeds) {
    const first = `a${seed.readUInt8(16) % 2 ? ':' : ''}${ids.uuid?.(seed)}:bead`;
    // One character changes, inside the UUID or outside.
    const at = seed.readUInt8(17) % first.length;
    const second = first.slice(0, at) + '7cFx-'[seed.readUInt8(18) % 5] + first.slice(at + 1);
    const templates = new Templates();
    templates.of(first);
    expect(templates.of(second), second).toBe(new Templates().of(second));
  }
});
