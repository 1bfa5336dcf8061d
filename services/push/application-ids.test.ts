import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newApplicationUser } from '../../core/rules/application.ts';
import { encodeId } from '../../core/ids.ts';
import { loadApplicationIds, type PushIds } from './application-ids.ts';
import type { PushMessage, PushTarget } from './contract.ts';

const SHOP = 7;
const LONGEST_ID = '😀'.repeat(255);
const IDS: PushIds = {
  resolveUsers: async () =>
    new Map([['usr_a', { application: SHOP, externalId: LONGEST_ID, isAppUser: true }]]),
  findConversation: async () => ({
    application: SHOP,
    key: LONGEST_ID,
    kind: 'group',
    type: 'group',
    founderUserIds: [],
  }),
};

async function listFields(
  application: number,
  preview: PushTarget['preview'],
  fields: Partial<PushMessage> = {},
): Promise<string[]> {
  const recipientUserId = encodeId('usr', newApplicationUser(application, 0));
  const subject = { recipientUserId, senderUserId: 'usr_a', conversationId: 'cnv_a' };
  const addIds = await loadApplicationIds(IDS, [subject]);
  const message = { title: '', body: '', data: {}, ...fields } as PushMessage;
  return Object.keys(addIds(message, subject, { preview }).data);
}

describe("an application's IDs in a notification", () => {
  it('reach only the users of that application', async () => {
    assert.deepEqual(await listFields(SHOP, 'sender'), ['conversationKey', 'senderExternalId']);
    for (const other of [0, 8]) assert.deepEqual(await listFields(other, 'full'), []);
  });

  it('are omitted from private previews and encrypted messages', async () => {
    assert.deepEqual(await listFields(SHOP, 'none'), []);
    assert.deepEqual(await listFields(SHOP, 'full', { data: { sealed: 1 } }), ['sealed']);
  });

  it('are omitted if they do not fit', async () => {
    assert.deepEqual(await listFields(SHOP, 'full', { body: '😀'.repeat(500) }), [
      'conversationKey',
    ]);
  });
});
