import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import type { ApplyResult } from './contract.ts';
import {
  assertRejected,
  DirectFixture,
  testId,
  OPEN_GROUP,
  getSequence,
  Shard,
} from './test-kit.ts';

const [OWNER, ADMIN, MEMBER] = [testId(1), testId(2), testId(3)];
const DAY_MS = 24 * 3_600_000;

function forgetMember(shard: Shard, key: Uint8Array, user: Uint8Array): ApplyResult {
  const kind = COMMAND_KIND.forgetMember;
  return shard.apply(encodeCommand({ kind, timeMs: 0, key, caller: NO_ID, user }));
}

function setHolds(shard: Shard, ...ids: readonly Uint8Array[]): void {
  const kind = COMMAND_KIND.holds;
  const held = Buffer.concat(ids);
  shard.apply(encodeCommand({ kind, timeMs: 0, key: testId(0, 5), caller: NO_ID, held }));
}

describe('a group’s message retention period', () => {
  it('can be set only by owners, and survives other settings changes and a restart', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [ADMIN, MEMBER], {});
    shard.setRole(id, OWNER, ADMIN, ROLE.admin);
    assertRejected(shard.update(id, ADMIN, { keepMs: DAY_MS }), 'ROLE_REQUIRED');
    assert.equal(shard.update(id, OWNER, { keepMs: DAY_MS }).keeps, true);
    assert.equal(shard.update(id, OWNER, { keepMs: DAY_MS }).row, undefined);
    shard.update(id, ADMIN, { name: 'another name', settings: { ...OPEN_GROUP, slowModeMs: 5 } });
    shard.restart();
    shard.load(id);
    const view = shard.machine.view(id);
    assert.deepEqual(view?.keeping, { keepMs: DAY_MS, byOperator: false });
    assert.equal(view.name, 'another name');
    assert.equal(shard.update(id, OWNER, { keepMs: 0 }).keeps, false);
  });

  it('is controlled by the operator from when they set it until they release it, also in a direct conversation', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [MEMBER], {});
    getSequence(shard.update(id, NO_ID, { keepMs: DAY_MS }));
    assertRejected(shard.update(id, OWNER, { keepMs: 2 * DAY_MS }), 'ROLE_REQUIRED');
    getSequence(shard.update(id, OWNER, { name: 'ours' }));
    getSequence(shard.update(id, NO_ID, { keepMs: 0 }));
    getSequence(shard.update(id, OWNER, { keepMs: 2 * DAY_MS }));
    const direct = new DirectFixture(shard);
    direct.send(direct.a);
    assertRejected(shard.update(direct.id, direct.a, { keepMs: DAY_MS }), 'ROLE_REQUIRED');
    getSequence(shard.update(direct.id, NO_ID, { keepMs: DAY_MS }));
    assert.equal(shard.machine.view(direct.id)?.keeping.byOperator, true);
  });
});

describe('a member whose account was deleted', () => {
  it('leaves a group, even as its last owner or if the group is closed', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(OWNER, [MEMBER], {});
    shard.close(id, OWNER);
    shard.setMyState(id, OWNER, { muteUntilMs: 7, pinned: true });
    const left = forgetMember(shard, id, OWNER);
    assert.deepEqual(
      left.members?.map(({ joined }) => joined),
      [false],
    );
    assert.equal(shard.machine.view(id)?.getMembership(OWNER), 'left');
    assert.equal(forgetMember(shard, id, OWNER).row, undefined, 'once');
    assertRejected(forgetMember(shard, id, testId(9)), 'CONVERSATION_UNKNOWN');
  });

  it('closes a direct conversation, which the other user can still read', () => {
    const direct = new DirectFixture();
    direct.send(direct.a);
    direct.send(direct.b);
    direct.shard.setMyState(direct.id, direct.a, { muteUntilMs: 7, clearedThrough: 1 });
    assert.equal(forgetMember(direct.shard, direct.id, direct.a).resourceChanged, true);
    assertRejected(direct.send(direct.b), 'CONVERSATION_CLOSED');
    const { muteUntilMs, clearedThrough } = direct.shard.getMyView(direct.id, direct.a);
    assert.deepEqual([muteUntilMs, clearedThrough], [0, 0]);
    assert.equal(direct.shard.getMyView(direct.id, direct.b).role, ROLE.member);
    assert.equal(forgetMember(direct.shard, direct.id, direct.a).row, undefined, 'once');
  });
});

describe('a legal hold', () => {
  it('covers one conversation, or all current and former conversations of a user, until it is released', () => {
    const shard = new Shard();
    shard.settings({});
    const direct = new DirectFixture(shard);
    const { id } = shard.createGroup(OWNER, [MEMBER], {});
    shard.remove(id, MEMBER, MEMBER);
    const deleted = (): (boolean | undefined)[] => {
      const sequence = getSequence(direct.send(direct.a));
      const written = getSequence(
        shard.send({ to: id, from: OWNER, outbox: shard.createOutbox(), clientSeq: 1, after: 0 }),
      );
      const trim = (key: Uint8Array, at: number): ApplyResult =>
        shard.trim(key, { deletes: true, from: at, through: at });
      return [trim(direct.id, sequence).isHeld, trim(id, written).isHeld];
    };
    assert.deepEqual(deleted(), [undefined, undefined]);
    setHolds(shard, direct.id);
    assert.deepEqual(deleted(), [true, undefined]);
    setHolds(shard, MEMBER);
    assert.deepEqual(deleted(), [undefined, true]);
    shard.settings({ membersMax: 7 });
    shard.restart();
    assert.deepEqual(deleted(), [undefined, true], 'other settings and a restart leave it');
    const merge = { kind: COMMAND_KIND.holds, timeMs: 0, key: testId(0, 5), caller: NO_ID };
    shard.apply(encodeCommand({ ...merge, held: direct.id, merges: true }));
    assert.deepEqual(deleted(), [true, true], 'a merge releases no hold');
    setHolds(shard);
    assert.deepEqual(deleted(), [undefined, undefined]);
  });
});
