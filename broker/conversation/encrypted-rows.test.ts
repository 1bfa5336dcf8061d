import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_KIND, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import { BODY_KIND, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  assertRejected,
  assertReplayed,
  DirectFixture,
  testId,
  OPEN_GROUP,
  getSequence,
  Shard,
  type SendOptions,
} from './test-kit.ts';

const [OWNER, ONE, TWO] = [testId(1), testId(2), testId(3)];

const buildCommit = (mlsEpoch: number): Partial<SendOptions> => ({
  bodyKind: BODY_KIND.sealed,
  flags: SEND_FLAG.mlsCommit,
  target: mlsEpoch,
});
const buildSealed = (
  mlsEpoch: number,
  flags: number = SEND_FLAG.countable,
): Partial<SendOptions> => ({
  bodyKind: BODY_KIND.sealed,
  flags,
  target: mlsEpoch,
});

function createDirect(featureLevel?: number): DirectFixture {
  const shard = new Shard();
  shard.settings(featureLevel === undefined ? {} : { featureLevel });
  return new DirectFixture(shard);
}

/** Creates an encrypted group and a function that sends to it. */
function setUpGroup(members: readonly Uint8Array[] = [ONE]): {
  readonly shard: Shard;
  readonly id: Uint8Array;
  readonly send: (from: Uint8Array, options: Partial<SendOptions>) => ReturnType<Shard['send']>;
} {
  const shard = new Shard();
  shard.settings({});
  const { id } = shard.createGroup(OWNER, members, { isSealed: true });
  let name = 0;
  return {
    shard,
    id,
    send: (from, options) =>
      shard.send({ to: id, from, clientMessageId: testId(++name, 9), ...options }),
  };
}

describe('an encrypted conversation', () => {
  it('between two users is created by a commit and accepts no plaintext except deletes (case 54)', () => {
    const chat = createDirect();
    const { shard, id, a } = chat;
    const first = chat.send(a, buildCommit(0));
    assert.deepEqual([getSequence(first), first.members?.length], [1, 2]);
    assert.ok(first.row !== undefined && new RowView(first.row).has(ROW_FLAG.mlsCommit));
    assert.deepEqual(shard.machine.view(id)?.keys, { mlsEpoch: 1, mlsCommit: 1 });
    assertRejected(chat.send(chat.b), 'ENCRYPTION_MISMATCH');
    const message = getSequence(chat.send(chat.b, buildSealed(1)));
    for (const bodyKind of [BODY_KIND.edit, BODY_KIND.reaction, BODY_KIND.pin])
      assertRejected(chat.send(chat.b, { bodyKind, target: message }), 'ENCRYPTION_MISMATCH');
    assert.equal(shard.getMyView(id, a).unreadCount, 1);
    const deleted = chat.send(chat.b, { bodyKind: BODY_KIND.delete, target: message });
    assert.equal(deleted.overlay?.erased, true);
    assert.equal(shard.getMyView(id, a).unreadCount, 0);
  });

  it('starts only with a commit at 0, and a plaintext conversation stays plaintext', () => {
    const chat = createDirect();
    assertRejected(chat.send(chat.a, buildSealed(0)), 'ENCRYPTION_MISMATCH');
    assertRejected(chat.send(chat.a, buildCommit(4)), 'ENCRYPTION_MISMATCH');
    assert.equal(chat.shard.machine.view(chat.id), undefined);
    getSequence(chat.send(chat.a));
    assert.equal(chat.shard.machine.view(chat.id)?.keys, undefined);
    assertRejected(chat.send(chat.b, buildCommit(0)), 'ENCRYPTION_MISMATCH');
    assertRejected(chat.send(chat.b, buildCommit(1)), 'ENCRYPTION_MISMATCH');
  });

  it('accepts one of two racing commits and tells the loser which commit came first (case 53)', () => {
    const chat = createDirect();
    const first = chat.send(chat.a, buildCommit(0));
    assertRejected(chat.send(chat.b, buildCommit(0)), 'MLS_EPOCH_CONFLICT', { mlsEpoch: 1 });
    getSequence(chat.send(chat.b, buildCommit(1)));
    assertRejected(chat.send(chat.a, buildSealed(1)), 'STALE_MLS_EPOCH', {
      mlsEpoch: 2,
      mlsCommit: 2,
    });
    // A retry gets the original response, regardless of what happened since.
    const again = { ...buildCommit(0), clientSeq: 1, after: 0 };
    assertReplayed(chat.send(chat.a, again), first);
  });

  it('requires a commit after each membership change, but not after a role change', () => {
    const { shard, id, send } = setUpGroup();
    const keys = (): unknown => shard.machine.view(id)?.keys;
    assert.deepEqual(keys(), { mlsEpoch: 1, mlsCommit: 0 });
    assertRejected(send(OWNER, buildSealed(0)), 'STALE_MLS_EPOCH', { mlsEpoch: 1, mlsCommit: 0 });
    const changes = [
      () => shard.add(id, OWNER, [TWO]),
      () => shard.remove(id, OWNER, TWO),
      () => shard.remove(id, ONE, ONE),
    ];
    let newest = 1;
    for (const change of changes) {
      const commit = getSequence(send(OWNER, buildCommit(newest)));
      getSequence(send(OWNER, buildSealed(commit)));
      newest = getSequence(change());
      const now = { mlsEpoch: newest, mlsCommit: commit };
      assert.deepEqual(keys(), now);
      assertRejected(send(OWNER, buildSealed(commit)), 'STALE_MLS_EPOCH', now);
      assertRejected(send(OWNER, buildCommit(commit)), 'MLS_EPOCH_CONFLICT', { mlsEpoch: newest });
    }
    newest = getSequence(shard.add(id, OWNER, [ONE]));
    const commit = getSequence(send(ONE, buildCommit(newest)));
    getSequence(shard.setRole(id, OWNER, ONE, ROLE.admin));
    getSequence(send(ONE, buildSealed(commit)));
  });

  it('keeps its key state across a restart and settings changes', () => {
    const { shard, id, send } = setUpGroup();
    const commit = getSequence(send(OWNER, buildCommit(1)));
    getSequence(shard.update(id, OWNER, { settings: { ...OPEN_GROUP, historyAll: true } }));
    shard.restart();
    shard.load(id);
    assert.deepEqual(shard.machine.view(id)?.keys, { mlsEpoch: commit, mlsCommit: commit });
    getSequence(send(ONE, buildSealed(commit)));
  });

  it('has no name, description or guests, but may have an image', () => {
    const { shard, id } = setUpGroup();
    for (const change of [{ name: 'x' }, { description: 'x' }])
      assertRejected(shard.update(id, OWNER, change), 'ENCRYPTION_MISMATCH');
    getSequence(shard.update(id, OWNER, { pictureMediaId: 'x' }));
    getSequence(shard.invite(id, OWNER));
    assertRejected(shard.accept(id, TWO, { isGuest: true }), 'ENCRYPTION_MISMATCH');
    const joined = getSequence(shard.accept(id, TWO));
    assert.equal(shard.machine.view(id)?.keys?.mlsEpoch, joined);
    const requestId = testId(2, 6);
    const named = encodeCommand({
      ...{ kind: COMMAND_KIND.createGroup, timeMs: 0, caller: OWNER, requestId, members: [] },
      ...{ key: groupConversationRaw(OWNER, requestId), name: 'x', settings: OPEN_GROUP },
      isSealed: true,
    });
    assertRejected(shard.apply(named), 'ENCRYPTION_MISMATCH');
  });

  it('follows the sender’s flags for counting and expiry, and does not treat commits as messages', () => {
    const { shard, id, send } = setUpGroup();
    const commit = getSequence(send(OWNER, buildCommit(1)));
    const expiring = send(OWNER, { ...buildSealed(commit), expireAfterS: 60 });
    const reaction = send(OWNER, buildSealed(commit, 0));
    const row = new RowView(expiring.row ?? assert.fail());
    assert.deepEqual([row.bodyKind, row.dueMs], [BODY_KIND.sealed, row.timeMs + 60_000]);
    assert.deepEqual([shard.getMyView(id, ONE).unreadCount, getSequence(reaction)], [1, 4]);
    const { sequence } = row;
    const trimmed = shard.trim(id, { deletes: true, from: sequence, through: sequence });
    assert.equal(trimmed.overlay?.erased, true);
    assert.equal(shard.getMyView(id, ONE).unreadCount, 0);
    const erased = send(OWNER, { bodyKind: BODY_KIND.delete, target: commit });
    assertRejected(erased, 'MESSAGE_UNKNOWN');
    assertRejected(shard.hide(id, ONE, commit), 'MESSAGE_UNKNOWN');
    const over = shard.trim(id, { deletes: true, from: commit, through: commit });
    assert.equal(over.overlay, undefined);
  });

  it('applies slow mode to messages but not to reactions', () => {
    const { shard, id, send } = setUpGroup();
    const commit = getSequence(send(OWNER, buildCommit(1)));
    getSequence(shard.update(id, OWNER, { settings: { ...OPEN_GROUP, slowModeMs: 60_000 } }));
    getSequence(send(ONE, buildSealed(commit, 0)));
    getSequence(send(ONE, buildSealed(commit)));
    getSequence(send(ONE, buildSealed(commit, 0)));
    const { answer } = send(ONE, buildSealed(commit));
    assert.equal(answer.is === 'refused' && answer.reason, 'SLOW_MODE');
  });

  it('accepts commits from every member, even if only admins may send', () => {
    const { shard, id, send } = setUpGroup();
    const settings = { ...OPEN_GROUP, sendAdminsOnly: true };
    getSequence(shard.update(id, OWNER, { settings }));
    const commit = getSequence(send(ONE, buildCommit(1)));
    assertRejected(send(ONE, buildSealed(commit)), 'ROLE_REQUIRED');
    getSequence(send(OWNER, buildSealed(commit)));
  });

  it('is rejected as an unknown kind in a log from below its level', () => {
    const chat = createDirect(FEATURE_LEVEL.imports);
    assertRejected(chat.send(chat.a, buildCommit(0)), 'FEATURE_DISABLED');
    getSequence(chat.send(chat.a));
    const expiring = { ...buildSealed(0), expireAfterS: 60 };
    for (const sealed of [buildCommit(1), buildSealed(0), expiring])
      assertRejected(chat.send(chat.b, sealed), 'FEATURE_DISABLED');
  });
});
