import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { appendChangeKey } from '../../core/commands/change-key.ts';
import { COMMAND_KIND, SEND_FLAG, type RestrictUserCommand } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { deriveKeyedGroup, SYSTEM_USER } from '../../core/rules/system-user.ts';
import type { ApplyResult } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { RESTRICTIONS_MAX } from './restrictions.ts';
import {
  assertRejected,
  assertReplayed,
  DirectFixture,
  getSequence,
  Shard,
  testId,
} from './test-kit.ts';

const [ANN, BOB] = [testId(1), testId(2)];
const GROUP = deriveKeyedGroup('k');
const HEADER = { timeMs: 0, key: GROUP, caller: SYSTEM_USER };
const UPSERT = {
  ...HEADER,
  kind: COMMAND_KIND.upsertGroup,
  applicationKey: 'k',
  settings: {},
  members: [],
};

function createShard(featureLevel: number = FEATURE_LEVEL.hardening): Shard {
  const shard = new Shard();
  shard.settings({ featureLevel });
  return shard;
}

/** Creates the group with Ann as its owner. */
function createGroupShard(): Shard {
  const shard = createShard();
  shard.apply(encodeCommand({ ...UPSERT, custom: '{"a":1}' }));
  const kind = COMMAND_KIND.manageMembers;
  shard.apply(encodeCommand({ ...HEADER, kind, change: 'added', role: ROLE.owner, users: [ANN] }));
  return shard;
}

function restrict(
  shard: Shard,
  change: Pick<RestrictUserCommand, 'user' | 'isBanned' | 'mutedUntilMs'>,
): ApplyResult {
  return shard.apply(encodeCommand({ ...HEADER, kind: COMMAND_KIND.restrictUser, ...change }));
}

describe('the system user', () => {
  it('applies one of two upserts with the same etag, and replays it when a gateway resends it', () => {
    const shard = createShard(FEATURE_LEVEL.systemConditions);
    const upsert = (name: number): ApplyResult =>
      shard.apply(
        appendChangeKey(
          encodeCommand({ ...UPSERT, custom: '{"a":2}', ifVersion: 1 }),
          testId(name),
        ),
      );
    assertRejected(upsert(7), 'CONVERSATION_UNKNOWN');
    shard.apply(encodeCommand(UPSERT));
    const first = upsert(8);
    assertRejected(upsert(9), 'VERSION_CONFLICT');
    assertReplayed(upsert(8), first);
  });

  it('derives group IDs and stores keys, custom data and restrictions as the expected bytes', () => {
    assert.equal(hex(GROUP), '660283be3f5e81c993f71e402a69269b');
    const shard = createGroupShard();
    restrict(shard, { user: BOB, isBanned: true, mutedUntilMs: 2 ** 44 });
    const header = shard.flush()[0]?.value ?? assert.fail();
    assert.equal(header[3], 0b1100_0001);
    assert.equal(hex(header.slice(-38)), `010007006b7b2261223a317d0100${hex(BOB)}0000000000100100`);
  });

  it('cannot be locked out of its group by an owner who turns on encryption', () => {
    const kind = COMMAND_KIND.updateConversation;
    const command = encodeCommand({ ...HEADER, caller: ANN, kind, encrypt: true, ifVersion: 0 });
    assertRejected(createGroupShard().apply(command), 'ROLE_REQUIRED');
  });

  it('has no rights in a log from below its level', () => {
    const shard = createShard(FEATURE_LEVEL.kept);
    const { id } = shard.createGroup(ANN, []);
    assertRejected(shard.send({ to: id, from: SYSTEM_USER }), 'CONVERSATION_UNKNOWN');
    assertRejected(shard.close(id, SYSTEM_USER), 'CONVERSATION_UNKNOWN');
  });

  it('cannot be impersonated or messaged', () => {
    const shard = createGroupShard();
    assertRejected(
      shard.apply(encodeCommand({ ...UPSERT, caller: ANN, custom: '' })),
      'CONVERSATION_UNKNOWN',
    );
    assertRejected(shard.createGroup(SYSTEM_USER, [ANN]).applied, 'BAD_ID');
    // Publish vetoes a sender who has no account.
    assertRejected(
      shard.send({ to: GROUP, from: SYSTEM_USER, flags: SEND_FLAG.veto, text: 'USER_UNKNOWN' }),
      'USER_UNKNOWN',
    );
    const to = directConversationRaw(ANN, SYSTEM_USER);
    assertRejected(shard.send({ to, from: ANN, peer: SYSTEM_USER }), 'USER_UNKNOWN');
  });

  it('deduplicates a message hours later, after a restart', () => {
    const shard = createGroupShard();
    const first = shard.send({ to: GROUP, from: SYSTEM_USER });
    shard.restart();
    shard.nowMs += 5 * 3_600_000;
    assertReplayed(shard.send({ to: GROUP, from: SYSTEM_USER }), first);
  });

  for (const isBlocked of [false, true])
    it(`sends once to ${isBlocked ? 'a blocked' : 'an open'} direct conversation without becoming a peer`, () => {
      const direct = new DirectFixture(createShard(FEATURE_LEVEL.applications));
      const { shard, id: to, a, b } = direct;
      direct.send(a);
      shard.mark(to, b, { read: 1 });
      getSequence(
        shard.apply(
          encodeCommand({
            ...HEADER,
            key: to,
            kind: COMMAND_KIND.restrictUser,
            user: a,
            isBanned: true,
          }),
        ),
      );
      shard.block(a, b, isBlocked);
      const first = shard.send({ to, from: SYSTEM_USER });
      shard.mark(to, b, { read: getSequence(first) });
      shard.restart();
      assertReplayed(shard.send({ to, from: SYSTEM_USER }), first);
      assert.equal(shard.machine.view(to)?.member(b, a)?.readThrough, isBlocked ? 1 : 2);
      shard.block(a, b, false);
      const view = shard.machine.view(to);
      assert.deepEqual([view?.peer(a), view?.peer(b), view?.memberCount], [b, a, 2]);
      assert.equal(view?.listRestrictions()[0]?.isBanned, true);
      assert.equal(shard.getMyView(to, a).unreadCount, 1);
      for (const state of ['closed', 'open'] as const)
        getSequence(
          shard.apply(
            encodeCommand({ ...HEADER, key: to, kind: COMMAND_KIND.setLifecycle, state }),
          ),
        );
      getSequence(direct.send(b));
    });

  it('does not send to notes to self', () => {
    const shard = createShard(FEATURE_LEVEL.applications);
    const to = directConversationRaw(ANN, ANN);
    shard.send({ to, from: ANN, peer: ANN });
    assertRejected(shard.send({ to, from: SYSTEM_USER }), 'BAD_FIELD');
  });

  it('only deletes in a direct conversation at an earlier feature level, and takes no slot', () => {
    const direct = new DirectFixture(createShard());
    const { shard, id: to } = direct;
    direct.send(direct.a);
    assertRejected(shard.send({ to, from: SYSTEM_USER }), 'BAD_FIELD');
    assert.equal(
      shard.send({ to, from: SYSTEM_USER, bodyKind: BODY_KIND.delete, target: 1 }).overlay?.erased,
      true,
    );
    assert.equal(shard.machine.view(to)?.findSlot(SYSTEM_USER), -1);
  });

  it('bans a non-member from open and personal invitations', () => {
    for (const invitation of [{}, { target: BOB }]) {
      const shard = createGroupShard();
      restrict(shard, { user: BOB, isBanned: true });
      shard.invite(GROUP, ANN, invitation);
      assertRejected(shard.accept(GROUP, BOB), 'NOT_A_MEMBER');
      restrict(shard, { user: BOB, isBanned: false });
      assert.equal(getSequence(shard.accept(GROUP, BOB)), 3);
    }
  });

  it('keeps a banned user out when an import adds members', () => {
    const shard = createGroupShard();
    restrict(shard, { user: BOB, isBanned: true });
    const users = [BOB, testId(3)];
    const kind = COMMAND_KIND.addMembers;
    const command = encodeCommand({ ...HEADER, caller: ANN, kind, role: ROLE.member, users });
    setOriginTime(command, shard.nowMs);
    shard.apply(command);
    const view = shard.machine.view(GROUP);
    assert.deepEqual(
      users.map((user) => view?.getMembership(user) === 'member'),
      [false, true],
    );
  });

  it('mutes even an owner for everything but deletions and retries', () => {
    const shard = createGroupShard();
    const sent = shard.send({ to: GROUP, from: ANN });
    const mutedUntilMs = shard.nowMs + 1000;
    restrict(shard, { user: ANN, mutedUntilMs });
    const send = { to: GROUP, from: ANN, target: getSequence(sent), clientSeq: 1, emoji: 'x' };
    for (const bodyKind of [BODY_KIND.message, BODY_KIND.edit, BODY_KIND.reaction, BODY_KIND.pin])
      assertRejected(shard.send({ ...send, bodyKind }), 'ROLE_REQUIRED', { mutedUntilMs });
    assertReplayed(shard.send({ to: GROUP, from: ANN }), sent);
    assert.equal(getSequence(shard.send({ ...send, bodyKind: BODY_KIND.delete })), 4);
  });

  it('limits the restrictions of a group, not counting mutes that have ended', () => {
    const shard = createGroupShard();
    const mutedUntilMs = shard.nowMs + 60_000;
    for (let i = 0; i < RESTRICTIONS_MAX; i++)
      getSequence(restrict(shard, { user: testId(i, 2), mutedUntilMs }));
    shard.restart();
    assertRejected(restrict(shard, { user: ANN, isBanned: true }), 'QUOTA_EXCEEDED');
    shard.nowMs = mutedUntilMs;
    assert.equal(restrict(shard, { user: ANN, isBanned: true }).members?.[0]?.joined, false);
  });
});
