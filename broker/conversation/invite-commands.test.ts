import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { FEATURE_LEVEL } from './features.ts';
import { INVITATIONS_MAX } from './invitations.ts';
import { assertRejected, DirectFixture, testId, getSequence, Shard } from './test-kit.ts';

const OWNER: Uint8Array = testId(1);
const MEMBER: Uint8Array = testId(2);
const ANN: Uint8Array = testId(50);
const BEN: Uint8Array = testId(51);

/** Returns a group of two, with the feature level and limits of a real cluster. */
function setUpGroup(settings: { membersMax?: number } = {}): { shard: Shard; id: Uint8Array } {
  const shard = new Shard();
  shard.settings(settings);
  return { shard, id: shard.createGroup(OWNER, [MEMBER]).id };
}

describe('a group invitation', () => {
  it('admits anyone who has it and records its creator as the inviter (R006)', () => {
    const { shard, id } = setUpGroup();
    assert.equal(shard.invite(id, OWNER).row, undefined);
    const joined = shard.accept(id, ANN);
    assert.deepEqual(joined.members, [{ user: ANN, joined: true, sequence: 2 }]);
    const member = shard.machine.view(id)?.member(ANN, ANN);
    assert.deepEqual([member?.role, member?.invitedBy], [ROLE.member, OWNER]);
    assert.equal(shard.getMyView(id, ANN).historyFrom, 2);
  });

  it('rejects guests if it is for accounts only, even if the gateway does not check', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER, { accountsOnly: true });
    assertRejected(shard.accept(id, ANN, { isGuest: true }), 'ROLE_REQUIRED');
    assert.equal(getSequence(shard.accept(id, BEN)), 2);
  });

  it('succeeds without a new row when accepted again, even if it is used up or revoked', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER, { usesMax: 1 });
    assert.equal(getSequence(shard.accept(id, ANN)), 2);
    const again = shard.accept(id, ANN);
    assert.deepEqual([getSequence(again), again.row], [2, undefined]);
    shard.revokeInvite(id, OWNER);
    assert.equal(getSequence(shard.accept(id, ANN)), 2);
  });

  it('admits only one of two users if it is single-use (case 50)', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER, { usesMax: 1 });
    shard.accept(id, ANN);
    assertRejected(shard.accept(id, BEN), 'INVITE_EXPIRED');
    assert.equal(shard.machine.view(id)?.memberCount, 3);
  });

  it('expires by the leader’s clock, not by a timestamp that is ahead', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER, { expireTimeMs: shard.nowMs + 1000 });
    shard.aheadMs = 5000;
    shard.nowMs += 2000;
    shard.accept(id, ANN);
    shard.aheadMs = 0;
    assertRejected(shard.accept(id, BEN), 'INVITE_EXPIRED');
  });

  it('accepts an expiry time that exceeds its stored field', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER, { expireTimeMs: Number.MAX_SAFE_INTEGER });
    shard.accept(id, ANN);
    assert.equal(shard.machine.view(id)?.memberCount, 3);
  });

  it('admits nobody to a full or closed group', () => {
    const { shard, id } = setUpGroup({ membersMax: 3 });
    shard.invite(id, OWNER);
    shard.accept(id, ANN);
    assertRejected(shard.accept(id, BEN), 'GROUP_FULL', { membersMax: 3 });
    shard.remove(id, OWNER, ANN);
    shard.close(id, OWNER);
    assertRejected(shard.accept(id, BEN), 'CONVERSATION_CLOSED');
    assertRejected(shard.invite(id, OWNER, { invite: testId(9, 5) }), 'CONVERSATION_CLOSED');
  });

  it('is unknown to other users if it is for one specific user', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER, { target: ANN });
    assertRejected(shard.accept(id, BEN), 'INVITE_UNKNOWN');
    assert.equal(getSequence(shard.accept(id, ANN)), 2);
  });

  it('is unknown if the secret is wrong, or the conversation is a DM or does not exist', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER);
    assertRejected(shard.accept(id, ANN, { secret: new Uint8Array(8) }), 'INVITE_UNKNOWN');
    assertRejected(shard.accept(testId(77, 3), ANN), 'INVITE_UNKNOWN');
    const direct = new DirectFixture(shard);
    direct.send(direct.a);
    assertRejected(shard.accept(direct.id, direct.a), 'INVITE_UNKNOWN');
    assertRejected(shard.invite(direct.id, direct.a), 'ROLE_REQUIRED');
  });

  it('readmits a member who left, but readmits a removed member only if it is for that user', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER);
    shard.accept(id, ANN);
    shard.remove(id, ANN, ANN);
    assert.equal(getSequence(shard.accept(id, ANN)), 4);
    shard.remove(id, OWNER, ANN);
    assertRejected(shard.accept(id, ANN), 'NOT_A_MEMBER');
    const secret = testId(2, 5).slice(8);
    shard.invite(id, OWNER, { invite: testId(2, 5), secret, target: ANN });
    assert.equal(getSequence(shard.accept(id, ANN, { secret })), 6);
    // If the user is removed again and someone adds them back, they can use the open invitation again.
    shard.remove(id, OWNER, ANN);
    shard.add(id, OWNER, [ANN]);
    shard.remove(id, ANN, ANN);
    assert.equal(getSequence(shard.accept(id, ANN)), 10);
  });

  it('can be created by anyone who may add members, and revoked by its creator, owners and admins', () => {
    const { shard, id } = setUpGroup();
    assertRejected(shard.invite(id, MEMBER), 'ROLE_REQUIRED');
    assertRejected(shard.invite(id, ANN), 'CONVERSATION_UNKNOWN');
    shard.update(id, OWNER, { settings: { ...createOpenSettings(), addMembersToo: true } });
    shard.invite(id, MEMBER);
    shard.accept(id, ANN);
    assertRejected(shard.revokeInvite(id, ANN), 'ROLE_REQUIRED');
    assert.equal(shard.revokeInvite(id, MEMBER).answer.is, 'commit');
    assert.deepEqual(shard.machine.view(id)?.listInvitations(), []);
    assert.equal(shard.revokeInvite(id, MEMBER).answer.is, 'commit');
    assertRejected(shard.accept(id, BEN), 'INVITE_UNKNOWN');
  });

  it('is created only once for a repeated request', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER);
    shard.invite(id, OWNER, { secret: new Uint8Array(8).fill(9) });
    assert.equal(shard.machine.view(id)?.listInvitations().length, 1);
  });

  it('is replaced by a new one if it is no longer usable and the group has 50', () => {
    const { shard, id } = setUpGroup();
    for (let i = 1; i <= INVITATIONS_MAX; i++) {
      const names = { invite: testId(i, 5), secret: testId(i, 5).slice(8) };
      shard.invite(id, OWNER, { ...names, usesMax: i === 3 ? 1 : 0 });
    }
    const more = { invite: testId(99, 5), secret: testId(99, 5).slice(8) };
    assertRejected(shard.invite(id, OWNER, more), 'QUOTA_EXCEEDED', { invitationsMax: 50 });
    shard.accept(id, ANN, { secret: testId(3, 5).slice(8) });
    assert.equal(shard.invite(id, OWNER, more).answer.is, 'commit');
    const known = shard.machine.view(id)?.listInvitations() ?? [];
    assert.equal(known.length, INVITATIONS_MAX);
    assert.equal(
      known.some(({ id: each }) => each.join() === testId(3, 5).join()),
      false,
    );
  });
});

describe('invitations after a membership ends', () => {
  const named = (n: number): { invite: Uint8Array; secret: Uint8Array } => ({
    invite: testId(n, 5),
    secret: testId(n, 5).slice(8),
  });
  const [OWN, OPEN, PERSONAL, UNRELATED] = [named(2), named(3), named(4), named(5)];

  /**
   * MEMBER is an admin who has created an invitation for themselves and an open link. The owner has created two more
   * invitations.
   */
  function invited(featureLevel: number): { shard: Shard; id: Uint8Array } {
    const shard = new Shard();
    shard.settings({ featureLevel });
    const { id } = shard.createGroup(OWNER, [MEMBER]);
    shard.setRole(id, OWNER, MEMBER, ROLE.admin);
    shard.invite(id, MEMBER, { ...OWN, target: MEMBER });
    shard.invite(id, MEMBER, OPEN);
    shard.invite(id, OWNER, { ...PERSONAL, target: MEMBER });
    shard.invite(id, OWNER, UNRELATED);
    return { shard, id };
  }

  const endings: Record<string, (shard: Shard, id: Uint8Array) => unknown> = {
    removal: (shard, id) => shard.remove(id, OWNER, MEMBER),
    leaving: (shard, id) => shard.remove(id, MEMBER, MEMBER),
    erasure: (shard, key) => {
      const kind = COMMAND_KIND.forgetMember;
      shard.apply(encodeCommand({ kind, timeMs: 0, key, caller: NO_ID, user: MEMBER }));
    },
  };
  for (const [name, end] of Object.entries(endings))
    it(`${name} ends only the invitations created by or for the user`, () => {
      const { shard, id } = invited(FEATURE_LEVEL.hardening);
      end(shard, id);
      shard.restart();
      shard.load(id);
      assertRejected(shard.accept(id, MEMBER, OWN), 'INVITE_UNKNOWN');
      assertRejected(shard.accept(id, MEMBER, PERSONAL), 'INVITE_UNKNOWN');
      shard.add(id, OWNER, [MEMBER]);
      assertRejected(shard.accept(id, ANN, OPEN), 'INVITE_UNKNOWN');
      assert.equal(shard.accept(id, ANN, UNRELATED).members?.length, 1);
    });

  it('a change to a role that may not invite ends the user’s links', () => {
    const { shard, id } = invited(FEATURE_LEVEL.hardening);
    shard.setRole(id, OWNER, MEMBER, ROLE.owner);
    assert.equal(shard.accept(id, BEN, OPEN).members?.length, 1);
    shard.setRole(id, OWNER, MEMBER, ROLE.member);
    assertRejected(shard.accept(id, ANN, OPEN), 'INVITE_UNKNOWN');
  });

  it('a member’s link admits nobody while only admins may add members', () => {
    const { shard, id } = setUpGroup();
    shard.update(id, OWNER, { settings: { ...createOpenSettings(), addMembersToo: true } });
    shard.invite(id, MEMBER);
    shard.update(id, OWNER, { settings: createOpenSettings() });
    assertRejected(shard.accept(id, ANN), 'INVITE_EXPIRED');
  });

  it('guests of an ended link stay until it is revoked', () => {
    const { shard, id } = invited(FEATURE_LEVEL.hardening);
    shard.accept(id, ANN, { ...OPEN, isGuest: true });
    shard.remove(id, OWNER, MEMBER);
    shard.add(id, OWNER, [MEMBER]);
    assertRejected(shard.accept(id, BEN, { ...OPEN, isGuest: true }), 'INVITE_EXPIRED');
    assert.equal(shard.machine.view(id)?.getMembership(ANN), 'member');
    shard.revokeInvite(id, OWNER, OPEN.invite);
    assert.equal(shard.machine.view(id)?.getMembership(ANN), 'left');
  });

  it('entries below the feature level keep their outcome, and the upgrade closes the gap', () => {
    const { shard, id } = invited(FEATURE_LEVEL.kept);
    for (const invitation of [OWN, PERSONAL, PERSONAL]) {
      shard.remove(id, OWNER, MEMBER);
      assert.equal(shard.accept(id, MEMBER, invitation).members?.length, 1);
    }
    shard.remove(id, OWNER, MEMBER);
    assert.equal(shard.machine.view(id)?.listInvitations().length, 4);
    shard.settings({ featureLevel: FEATURE_LEVEL.hardening });
    assertRejected(shard.accept(id, MEMBER, OWN), 'NOT_A_MEMBER');
    assertRejected(shard.accept(id, MEMBER, PERSONAL), 'NOT_A_MEMBER');
    assertRejected(shard.accept(id, ANN, OPEN), 'INVITE_EXPIRED');
  });
});

describe('a guest', () => {
  it('is removed with the invitation that admitted them, while other users who joined through it stay', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER);
    shard.invite(id, OWNER, { invite: testId(2, 5), secret: testId(2, 5).slice(8) });
    const guests = [testId(60), testId(61)];
    for (const guest of guests) shard.accept(id, guest, { isGuest: true });
    const other = testId(62);
    shard.accept(id, other, { isGuest: true, secret: testId(2, 5).slice(8) });
    shard.accept(id, ANN);
    shard.restart();
    shard.load(id);
    const [first, second] = shard.machine.view(id)?.listInvitations() ?? [];
    assert.deepEqual([first?.guests, first?.uses, second?.guests], [guests, 3, [other]]);
    const revoked = shard.revokeInvite(id, OWNER);
    assert.deepEqual(
      revoked.members,
      guests.map((user) => ({ user, joined: false, sequence: 6 })),
    );
    const view = shard.machine.view(id);
    assert.equal(view?.memberCount, 4);
    assert.equal(view?.getMembership(ANN), 'member');
    assert.equal(view?.getMembership(other), 'member');
  });

  it('stays a guest and cannot add or invite anyone', () => {
    const { shard, id } = setUpGroup();
    shard.update(id, OWNER, { settings: { ...createOpenSettings(), addMembersToo: true } });
    shard.invite(id, OWNER);
    shard.accept(id, ANN, { isGuest: true });
    assert.equal(shard.getMyView(id, ANN).role, ROLE.guest);
    assertRejected(shard.setRole(id, OWNER, ANN, ROLE.admin), 'ROLE_REQUIRED');
    assertRejected(shard.add(id, ANN, [BEN]), 'ROLE_REQUIRED');
    assertRejected(shard.invite(id, ANN, { invite: testId(2, 5) }), 'ROLE_REQUIRED');
  });
});

describe('a description', () => {
  it('can be changed and cleared alongside pins and invitations, and survives a restart', () => {
    const { shard, id } = setUpGroup();
    shard.invite(id, OWNER);
    shard.update(id, OWNER, { description: 'Where we plan the trip' });
    shard.restart();
    shard.load(id);
    assert.equal(shard.machine.view(id)?.description, 'Where we plan the trip');
    assert.equal(shard.update(id, OWNER, { description: 'Where we plan the trip' }).row, undefined);
    shard.update(id, OWNER, { description: '', name: 'Trip' });
    const view = shard.machine.view(id);
    assert.deepEqual([view?.description, view?.name], ['', 'Trip']);
    assert.equal(view?.listInvitations().length, 1);
    assertRejected(shard.update(id, OWNER, { description: 'x'.repeat(2001) }), 'BAD_TEXT');
  });
});

function createOpenSettings(): {
  historyAll: boolean;
  sendAdminsOnly: boolean;
  addMembersToo: boolean;
  slowModeMs: number;
} {
  return { historyAll: false, sendAdminsOnly: false, addMembersToo: false, slowModeMs: 0 };
}
