import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../../core/ids.ts';
import type { ConversationStore } from './conversation-store.ts';
import { GroupMembers } from './group-members.ts';
import { versionConflictError } from './request-rules.ts';

describe('GroupMembers', () => {
  it('signs a guest out only if the broker accepts the condition', async () => {
    const [group, guest] = [newRawId(1), newRawId(2)];
    const revoked: Uint8Array[] = [];
    const store = {
      query: async () => ({ members: [{ userId: encodeId('usr', guest), role: 'guest' }] }),
      change: async (_: Uint8Array, { ifVersion }: { ifVersion: number }) => {
        if (ifVersion !== 2) throw versionConflictError('conversation');
      },
    };
    const members = new GroupMembers({
      store: store as unknown as ConversationStore,
      revokeGuests: async (users) => void revoked.push(...users),
    });
    await assert.rejects(
      members.remove({ raw: group, application: 0, ifVersion: 1 }, [guest]),
      /has changed/,
    );
    await assert.rejects(
      members.ban({ raw: group, application: 0, ifVersion: 1 }, guest),
      /has changed/,
    );
    assert.equal(revoked.length, 0);
    await members.remove({ raw: group, application: 0, ifVersion: 2 }, [guest]);
    assert.deepEqual(revoked, [guest]);
  });
});
