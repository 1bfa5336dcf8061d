import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SEND_FLAG } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  assertRejected,
  DirectFixture,
  testId,
  OPEN_GROUP,
  getSequence,
  Shard,
} from './test-kit.ts';

const [OWNER, ADMIN, MEMBER, OTHER] = [testId(1), testId(2), testId(3), testId(4)];
const ENCRYPT = { encrypt: true } as const;
const COMMIT = { bodyKind: BODY_KIND.sealed, flags: SEND_FLAG.mlsCommit };
const ENCRYPTED = { bodyKind: BODY_KIND.sealed, flags: SEND_FLAG.countable };

function createShard(settings: Parameters<Shard['settings']>[0] = {}): Shard {
  const shard = new Shard();
  shard.settings(settings);
  return shard;
}

describe('turning on encryption', () => {
  it('is allowed for either member of a DM, after which plaintext is rejected and a commit must come first', () => {
    const chat = new DirectFixture(createShard());
    const { shard, id, a, b } = chat;
    const earlier = getSequence(chat.send(a));
    assertRejected(shard.update(id, testId(99), ENCRYPT), 'CONVERSATION_UNKNOWN');
    const from = getSequence(shard.update(id, b, ENCRYPT));
    assert.equal(from, earlier + 1);
    assertRejected(chat.send(a), 'ENCRYPTION_MISMATCH');
    assertRejected(chat.send(a, { ...ENCRYPTED, target: 0 }), 'STALE_MLS_EPOCH');
    const commit = getSequence(chat.send(a, { ...COMMIT, target: from }));
    getSequence(chat.send(b, { ...ENCRYPTED, target: commit }));
    assert.equal(shard.update(id, a, ENCRYPT).row, undefined, 'a second request appends nothing');
    assert.equal(shard.machine.view(id)?.encryptedFrom, from);
    const deleted = chat.send(a, { bodyKind: BODY_KIND.delete, target: earlier });
    assert.equal(deleted.overlay?.erased, true);
  });

  it('is rejected in a blocked DM, and in a log from below its level', () => {
    const blocked = new DirectFixture(createShard());
    blocked.send(blocked.a);
    blocked.shard.block(blocked.b, blocked.a, true);
    assertRejected(blocked.shard.update(blocked.id, blocked.a, ENCRYPT), 'BLOCKED');
    const held = new DirectFixture(createShard({ featureLevel: FEATURE_LEVEL.kept }));
    held.send(held.a);
    assertRejected(held.shard.update(held.id, held.a, ENCRYPT), 'FEATURE_DISABLED');
    assert.equal(getSequence(held.send(held.a)), 2);
  });

  it('needs an admin in a group, and survives other header changes and a restart', () => {
    const shard = createShard();
    const { id } = shard.createGroup(OWNER, [ADMIN, MEMBER]);
    shard.setRole(id, OWNER, ADMIN, ROLE.admin);
    assertRejected(shard.update(id, MEMBER, ENCRYPT), 'ROLE_REQUIRED');
    const from = getSequence(shard.update(id, ADMIN, ENCRYPT));
    getSequence(shard.update(id, OWNER, { settings: { ...OPEN_GROUP, slowModeMs: 5 } }));
    getSequence(shard.update(id, OWNER, { keepMs: 3_600_000 }));
    const added = getSequence(shard.add(id, OWNER, [OTHER]));
    shard.restart();
    shard.load(id);
    const view = shard.machine.view(id);
    assert.deepEqual(
      [view?.encryptedFrom, view?.keys, view?.keeping.keepMs, view?.name],
      [from, { mlsEpoch: added, mlsCommit: 0 }, 3_600_000, 'a group'],
    );
  });

  it('is rejected in a group with a guest, or with more members than a commit can hold', () => {
    const shard = createShard({ membersMax: 1_000 });
    const { id } = shard.createGroup(OWNER, [MEMBER]);
    shard.invite(id, OWNER);
    getSequence(shard.accept(id, OTHER, { isGuest: true }));
    assertRejected(shard.update(id, OWNER, ENCRYPT), 'ENCRYPTION_MISMATCH');
    shard.remove(id, OWNER, OTHER);
    const crowd = Array.from({ length: 349 }, (_, i) => testId(100 + i));
    getSequence(shard.add(id, OWNER, crowd));
    assertRejected(shard.update(id, OWNER, ENCRYPT), 'GROUP_FULL');
    shard.remove(id, OWNER, MEMBER);
    getSequence(shard.update(id, OWNER, ENCRYPT));
  });
});
