import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'mocha';
import { newId } from '../../core/ids.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { NoticeRequest } from './contract.ts';
import { toNoticeMessage } from './notice-text.ts';
import { encodePayload } from './providers/payload.ts';
import { PushRequestHandler } from './push-request-handler.ts';
import type { PushTables } from './push-tables.ts';

const REQUEST: NoticeRequest = {
  userId: newId('usr', 1),
  title: 'Order 7',
  body: 'has shipped',
  data: { order: '7', shop: 'north' },
  requestId: randomUUID(),
};

function createHandler(): { handler: PushRequestHandler; stored: Map<string, Uint8Array> } {
  const stored = new Map<string, Uint8Array>();
  const tables: Partial<PushTables> = {
    async addNotice({ id, sealed }) {
      const known = stored.get(id);
      if (known !== undefined) return { devices: 1, stored: known };
      stored.set(id, sealed);
      return { devices: 1 };
    },
  };
  const keyWrap = { wrap: (bytes: Uint8Array) => bytes, unwrap: (bytes: Uint8Array) => bytes };
  const handler = new PushRequestHandler({
    tables: tables as PushTables,
    keyWrap,
    clock: new VirtualTime(),
  });
  return { handler, stored };
}

describe('the request id of a notification', () => {
  it('is scoped to the service', async () => {
    const { handler, stored } = createHandler();
    await handler.notify(REQUEST, 'shop');
    await handler.notify({ ...REQUEST, body: 'was paid' }, 'billing');
    assert.equal(stored.size, 2);
  });

  it('accepts a retry, and rejects different content', async () => {
    const { handler, stored } = createHandler();
    const first = await handler.notify(REQUEST, 'shop');
    const reordered = { ...REQUEST, data: { shop: 'north', order: '7' } };
    assert.deepEqual(await handler.notify(reordered, 'shop'), first);
    for (const change of [{ title: 'Order 8' }, { body: 'arrived' }, { data: {} }])
      await assert.rejects(handler.notify({ ...REQUEST, ...change }, 'shop'), {
        reason: 'IDEMPOTENCY_CONFLICT',
      });
    assert.equal(stored.size, 1);
  });
});

describe('the content of a notification', () => {
  it('is limited in bytes, so that the largest fits into a Web Push message', async () => {
    const { handler, stored } = createHandler();
    const largest = { ...REQUEST, title: '', body: '😀'.repeat(942), data: {} };
    for (const change of [{ title: 'a' }, { body: '\u0001'.repeat(700) }])
      await assert.rejects(handler.notify({ ...largest, ...change }, 'shop'), {
        reason: 'BAD_FIELD',
        message: /accept only 3800/,
      });
    await handler.notify(largest, 'shop');
    const [[id, sealed] = ['', new Uint8Array()]] = stored;
    const message = toNoticeMessage(id, sealed, {
      wrap: (bytes) => bytes,
      unwrap: (bytes) => bytes,
    });
    assert.ok(Buffer.byteLength(encodePayload({ ...message, isQuiet: true })) <= 3993);
  });

  it('cannot use the data keys that FCM reserves', async () => {
    const { handler } = createHandler();
    for (const key of ['from', 'message_type', 'google.ttl', 'gcm_id'])
      await assert.rejects(handler.notify({ ...REQUEST, data: { [key]: 'x' } }, 'shop'), {
        reason: 'BAD_FIELD',
        message: /rename the key/,
      });
    await handler.notify({ ...REQUEST, data: { fromCity: 'Kiel' } }, 'shop');
  });
});
