import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BUILT_IN } from '../../../core/rules/application.ts';
import { newId } from '../../../core/ids.ts';
import { ConversationAccess } from './conversation-access.ts';

function openForChange(conversation: object, wasAppUser: boolean): Promise<unknown> {
  const userId = newId('usr', 1);
  const details = { application: BUILT_IN, key: '', founderUserIds: [userId], conversation };
  const access = new ConversationAccess(
    { readDetails: async () => details } as never,
    { findIncludingErased: async () => (wasAppUser ? [{ userId }] : []) } as never,
  );
  const call = { application: { id: BUILT_IN, isConfined: false }, addTarget: () => undefined };
  return access.openForChange(
    { conversation: `parley:${newId('cnv', 2)}`, ifMatch: '' },
    call as never,
  );
}

describe("the built-in application's backend, before it is tightened", () => {
  it("changes the workspace's groups and its own users' DMs, but not the workspace's DMs", async () => {
    await openForChange({ kind: 'group' }, false);
    for (const dm of [{ kind: 'direct' }, { kind: 'group', groupDm: true }]) {
      await openForChange(dm, true);
      await assert.rejects(openForChange(dm, false), /belongs to the workspace/);
    }
  });
});
