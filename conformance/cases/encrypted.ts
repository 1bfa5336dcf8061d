/**
 * Tests for end-to-end encrypted conversations. The ciphertext here is just random data, which a server cannot
 * distinguish from real ciphertext.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { ConversationsService } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { Json } from '../transports/transport.ts';
import type { Case } from '../case.ts';
import { textBody, type TestClient } from '../test-client.ts';
import { two } from './reading.ts';

const { send } = MessagesService.method;
const { get } = ConversationsService.method;

/** The shortest MLSMessage that can start a group: a Welcome with no recipients. */
const WELCOME = Buffer.from('0001000300010000', 'hex').toString('base64');
const SCHEME = { scheme: 'parley.mls', version: 1 };

const commitBody = (mlsEpoch: number): Json => ({
  sealed: { ...SCHEME, kind: 'commit', mlsEpoch, ciphertext: WELCOME },
});
const encryptedBody = (mlsEpoch: number): Json => ({
  sealed: { ...SCHEME, kind: 'app', mlsEpoch, ciphertext: WELCOME, countable: true },
});

/** Creates a conversation between Ann and Bob, with Ann's commit at sequence number 1. */
async function createEncryptedDirect(ann: TestClient, bob: TestClient): Promise<string> {
  const { conversationId, sequence } = await ann.sendBody(`direct:${bob.userId}`, commitBody(0));
  assert.equal(sequence, 1);
  const { encryption, mlsEpoch, mlsCommit } = await bob.call(get, { conversationId });
  assert.deepEqual([encryption, mlsEpoch, mlsCommit], ['mls', 1, 1]);
  return conversationId;
}

export const ENCRYPTED: readonly Case[] = [
  {
    number: 53,
    title: 'two MLS commits in one epoch -> MLS_EPOCH_CONFLICT for one',
    async run(fixture) {
      fixture.requireFeatures('encryption');
      const [ann, bob] = await two(fixture.getUsers(2));
      const to = await createEncryptedDirect(ann, bob);
      const racing = await Promise.allSettled(
        [ann, bob].map((each) => each.sendBody(to, commitBody(1))),
      );
      const lost = racing.flatMap((one) => (one.status === 'rejected' ? [String(one.reason)] : []));
      assert.equal(lost.length, 1);
      assert.match(lost[0] ?? '', /MLS_EPOCH_CONFLICT/);
      const again = { to, clientMessageId: randomUUID(), body: commitBody(1) };
      const { reason, metadata } = await bob.refusal(send, again);
      assert.deepEqual([reason, metadata['mlsEpoch']], ['MLS_EPOCH_CONFLICT', '2']);
      const late = { to, clientMessageId: randomUUID(), body: encryptedBody(1) };
      const stale = await ann.refusal(send, late);
      assert.deepEqual(
        [stale.reason, stale.metadata['mlsEpoch'], stale.metadata['mlsCommit']],
        ['STALE_MLS_EPOCH', '2', '2'],
      );
    },
  },
  {
    number: 54,
    title:
      'plaintext in an MLS conversation -> ENCRYPTION_MISMATCH; notifications contain no text or name',
    untried: 'notification content, which goes to the push providers and not to clients',
    async run(fixture) {
      fixture.requireFeatures('encryption');
      const [ann, bob] = await two(fixture.getUsers(2));
      const to = await createEncryptedDirect(ann, bob);
      const plain = { to, clientMessageId: randomUUID(), body: textBody('read me') };
      assert.equal(await bob.expectRejection(send, plain), 'ENCRYPTION_MISMATCH');
      const { sequence } = await bob.sendBody(to, encryptedBody(1));
      const { lastMessage, me } = await ann.call(get, { conversationId: to });
      assert.deepEqual([sequence, lastMessage?.sequence, me?.unreadCount], [2, 2, 1]);
    },
  },
];
