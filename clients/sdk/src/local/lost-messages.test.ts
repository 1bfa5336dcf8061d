import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { LostMessages } from './lost-messages.ts';
import type { OutboxEntry } from '../outbox/outbox-entry.ts';

/** Returns the thread in which reply 3 is offered again, after the server has lost everything but message 1. */
async function findThreadOfLostReply(threadRoot: number): Promise<number | undefined> {
  const kept = { sequence: 1, clientMessageId: 'kept' };
  const reply = { sequence: 3, clientMessageId: 'reply', content: { message: { threadRoot } } };
  const ignore = (): void => undefined;
  const { action } = await new Promise<OutboxEntry>((requeue) => {
    const history = { readPage: async () => ({ messages: [kept] }) };
    new LostMessages(
      { isReady: () => true, getLog: ignore, history, outbox: { requeue } } as never,
      { confirmRead: ignore } as never,
      { forget: ignore } as never,
      { onReset: ignore } as never,
    ).take([{ conversationId: 'cnv', own: [kept, reply] }]);
  });
  assert.ok(action.is === 'message');
  return action.content.threadRoot;
}

describe('a thread reply that the server has lost', () => {
  it('stays in its thread only if the root survived', async () => {
    assert.equal(await findThreadOfLostReply(1), 1);
    assert.equal(await findThreadOfLostReply(2), undefined);
  });
});

describe('a message that the server hides from its sender after a restore', () => {
  it('is not reported as lost', async () => {
    const own = ['hidden', 'lost'].map((clientMessageId, i) => ({
      sequence: 4 + i,
      clientMessageId,
      content: { message: {} },
    }));
    const ignore = (): void => undefined;
    const { key } = await new Promise<OutboxEntry>((requeue) => {
      const history = { readPage: async () => ({ first: 5 }) };
      new LostMessages(
        { isReady: () => true, getLog: ignore, history, outbox: { requeue } } as never,
        { confirmRead: ignore } as never,
        { forget: ignore } as never,
        { onReset: ignore } as never,
      ).take([{ conversationId: 'cnv', own }]);
    });
    assert.equal(key, 'lost');
  });
});
