import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FEATURE_LEVEL } from '../../../broker/conversation/features.ts';
import { getSequence, Shard } from '../../../broker/conversation/test-kit.ts';
import type { ConversationProperties } from '../../../core/commands/command.ts';
import { encodeId, encodeUuid, newRawId } from '../../../core/ids.ts';
import { parseUserId } from '../identity/new-ids.ts';
import { LoggedChats } from './personal-chats.ts';

const [OWNER, OTHER] = [newRawId(1), newRawId(2)];

/** Erases a group's owner. `kind` is the kind of the only other member, if there is one. */
async function eraseOwner(
  properties: Partial<ConversationProperties>,
  kind?: string,
  held = false,
) {
  const shard = new Shard();
  shard.settings({ featureLevel: FEATURE_LEVEL.hardening });
  const { id } = shard.createGroup(OWNER, kind === undefined ? [] : [OTHER]);
  const head = getSequence(shard.update(id, OWNER, { properties }));
  const userId = parseUserId(encodeId('usr', OWNER), 'userId');
  const others =
    kind === undefined ? [] : [{ userId: encodeId('usr', OTHER), role: 'member', kind }];
  let hasFiles = true;
  const chats = new LoggedChats({
    broker: {
      journal: {
        readState: async () => ({
          conversation: { kind: 'group', head, lockedProperties: [], ...properties },
          held,
        }),
      },
      listMembers: async () => [{ userId, role: 'owner' }, ...others],
      readDetails: async () => ({ application: 0, key: '', founderUserIds: [userId] }),
      pages: { messages: async () => ({ messages: [{}] }) },
      propose: async (bytes: Uint8Array) => ({ sequence: getSequence(shard.apply(bytes)) }),
    },
    identity: { getUsers: async () => others, findAppUsers: async () => [] },
    releaseFiles: async () => (hasFiles = false),
  } as never);
  await chats.leave(userId, encodeUuid(id), undefined, () => undefined);
  return { view: shard.machine.view(id) ?? assert.fail(), hasFiles };
}

describe('erasing a group’s owner', () => {
  for (const kind of [undefined, 'bot'])
    it(`keeps a channel open and complete (remaining member: ${kind ?? 'none'})`, async () => {
      const { view, hasFiles } = await eraseOwner({ channel: true }, kind);
      assert.deepEqual([view.closed, view.firstKept > 1, hasFiles], [false, false, true]);
      assert.notEqual(view.getMembership(OWNER), 'member');
    });

  it('keeps the files of a held group that nobody can read', async () => {
    assert.equal((await eraseOwner({ topic: 'evidence' }, undefined, true)).hasFiles, true);
  });

  it('clears the topic of a private group that nobody can read', async () => {
    const { view, hasFiles } = await eraseOwner({ topic: 'secret', archived: true });
    assert.deepEqual([view.properties.topic, hasFiles], ['', false]);
  });
});
