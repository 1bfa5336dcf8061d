/** Each test changes a live shard after a backup, and applies the reported changes to a shard that has only the backup. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ACCESS_BY_COMMAND } from '../../../../broker/conversation/access-report.ts';
import type { ApplyResult } from '../../../../broker/conversation/contract.ts';
import { decodeOverlay } from '../../../../broker/conversation/overlay.ts';
import {
  assertRejected,
  getSequence,
  OPEN_GROUP,
  testId,
} from '../../../../broker/conversation/test-kit.ts';
import { COMMAND_KIND, NO_ID, SEND_FLAG } from '../../../../core/commands/command.ts';
import { ROLE } from '../../../../core/commands/facts.ts';
import { BODY_KIND } from '../../../../core/commands/row.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { directConversationRaw, encodeId } from '../../../../core/ids.ts';
import { LOCK_BIT } from '../../../../core/rules/property-locks.ts';
import { deriveKeyedGroup, getSystemUser } from '../../../../core/rules/system-user.ts';
import { replayEntries } from './replay-entries.ts';
import { ANA, BO, CEM, DEE, LoggingShard, startGroup } from './test-kit.ts';

const INVITE = { invite: testId(1, 5), secret: testId(1, 5).slice(8) };
const HOUR_MS = 3_600_000;

describe('the report of access', () => {
  it('has a decision for every kind of command and row', () => {
    assert.deepEqual(Object.keys(ACCESS_BY_COMMAND).sort(), Object.keys(COMMAND_KIND).sort());
    // Facts are reported with their commands. After an edit, members can still read the original row.
    const facts = ['created', 'member', 'update', 'trim'];
    const content = ['message', 'edit', 'reaction', 'pin', 'sealed'];
    assert.deepEqual(
      Object.keys(BODY_KIND).filter((kind) => ![...facts, ...content].includes(kind)),
      ['delete'],
      'reportDeletion handles only deletions',
    );
  });

  it('omits ordinary use and rejected changes', () => {
    const { live, id } = startGroup();
    const target = getSequence(live.say(id, BO));
    live.say(id, BO, { bodyKind: BODY_KIND.edit, target });
    live.add(id, ANA, [DEE]);
    live.update(id, ANA, { name: 'another name' });
    live.invite(id, ANA);
    live.hide(id, ANA, target);
    live.trim(id, { deletes: true, from: target, through: target });
    assertRejected(live.remove(id, BO, CEM), 'ROLE_REQUIRED');
    assert.deepEqual(live.entries, []);
  });
});

describe('applying membership changes after a restore', () => {
  it('removes members, and lets only those who left return through a link', async () => {
    const { live, id } = startGroup();
    live.invite(id, ANA);
    const restored = live.backUp();
    live.remove(id, ANA, BO);
    live.remove(id, CEM, CEM);
    assert.deepEqual(await restored.replay(live.entries), ['member.removed', 'member.left']);
    assert.deepEqual(restored.listRoles(id), live.listRoles(id));
    assertRejected(restored.accept(id, BO), 'NOT_A_MEMBER');
    getSequence(restored.accept(id, CEM));
  });

  it('keeps out a user who joined and was removed after the backup', async () => {
    const { live, id } = startGroup();
    live.update(id, ANA, { properties: { channel: true } });
    const restored = live.backUp();
    live.run(id, { kind: COMMAND_KIND.joinChannel, caller: DEE, isAutomatic: false });
    live.remove(id, ANA, DEE);
    const { head } = restored.view(id);
    assert.deepEqual(await restored.replay(live.entries), ['member.removed']);
    assert.equal(restored.view(id).head, head);
    const join = { kind: COMMAND_KIND.joinChannel, caller: DEE, isAutomatic: false } as const;
    assertRejected(restored.run(id, join), 'NOT_A_MEMBER');
    getSequence(restored.add(id, ANA, [DEE]));
  });

  it('gives a member who was added again neither the old history nor the old role and links', async () => {
    const { live, id } = startGroup();
    live.setRole(id, ANA, BO, ROLE.admin);
    live.invite(id, BO);
    const secret = getSequence(live.say(id, ANA));
    const restored = live.backUp();
    live.remove(id, ANA, BO);
    live.add(id, ANA, [BO]);
    await restored.replay(live.entries);
    const { role, historyFrom } = restored.getMyView(id, BO);
    assert.equal(role, ROLE.member);
    assert.ok(historyFrom > secret);
    assertRejected(restored.accept(id, DEE), 'INVITE_UNKNOWN');
  });

  it('shows nothing of a removal that was fully reversed', async () => {
    const { live, id } = startGroup({ historyAll: true });
    const restored = live.backUp();
    live.remove(id, ANA, BO);
    live.add(id, ANA, [BO]);
    live.restrict(id, CEM, { mutedUntilMs: live.nowMs + HOUR_MS });
    live.restrict(id, CEM, { mutedUntilMs: 0 });
    assert.deepEqual(await restored.replay(live.entries), []);
    assert.equal(restored.view(id).head, 1);
    getSequence(restored.say(id, CEM));
  });

  it('adds and promotes nobody', async () => {
    const { live, id } = startGroup();
    live.remove(id, CEM, CEM);
    const restored = live.backUp();
    const roles = restored.listRoles(id);
    live.setRole(id, ANA, BO, ROLE.owner);
    live.add(id, ANA, [CEM, DEE]);
    live.remove(id, ANA, DEE);
    live.add(id, ANA, [DEE]);
    assert.deepEqual(await restored.replay(live.entries), []);
    assert.deepEqual(restored.listRoles(id), roles);
  });

  it('hands a group to its later owner when the last owner is gone', async () => {
    const { live, id } = startGroup();
    const restored = live.backUp();
    live.setRole(id, ANA, BO, ROLE.owner);
    live.setRole(id, BO, ANA, ROLE.member);
    assert.deepEqual(await restored.replay(live.entries), ['member.promoted', 'member.demoted']);
    assert.deepEqual(restored.listRoles(id), live.listRoles(id));
  });

  it('reports a group whose later owner is not a member at the restored time', async () => {
    const { live, id } = startGroup();
    const restored = live.backUp();
    live.add(id, ANA, [DEE], ROLE.owner);
    live.remove(id, DEE, ANA);
    const { ownerless } = await replayEntries(restored.target, live.entries);
    assert.deepEqual(ownerless, [encodeId('cnv', id)]);
    assert.equal(restored.view(id).getMembership(ANA), 'left');
  });

  it('applies bans and mutes, and undoes a ban together with its removal', async () => {
    const { live, id } = startGroup();
    const [restored, undone] = [live.backUp(), live.backUp()];
    live.restrict(id, BO, { isBanned: true });
    live.restrict(id, DEE, { isBanned: true });
    live.restrict(id, CEM, { mutedUntilMs: live.nowMs + HOUR_MS });
    const kinds = ['member.banned', 'member.banned', 'member.muted'];
    assert.deepEqual(await restored.replay(live.entries), kinds);
    assert.deepEqual(restored.view(id).listRestrictions(), live.view(id).listRestrictions());
    assert.deepEqual(restored.listRoles(id), live.listRoles(id));
    await undone.replay(live.entries.slice(1));
    getSequence(undone.say(id, BO));
  });

  it('keeps the removal, but not the ban, of a user who was unbanned', async () => {
    const { live, id } = startGroup();
    const restored = live.backUp();
    live.restrict(id, BO, { isBanned: true });
    live.restrict(id, BO, { isBanned: false });
    await restored.replay(live.entries);
    assert.equal(restored.view(id).getMembership(BO), 'left');
    assert.deepEqual(restored.view(id).listRestrictions(), []);
  });

  it('requires new keys before the next message in an encrypted group', async () => {
    const { live, id } = startGroup({ isSealed: true });
    const sealed = { bodyKind: BODY_KIND.sealed } as const;
    const commit = { ...sealed, flags: SEND_FLAG.mlsCommit, target: 1 };
    const target = getSequence(live.say(id, ANA, commit));
    const restored = live.backUp();
    getSequence(restored.backUp().say(id, ANA, { ...sealed, target }));
    live.remove(id, ANA, BO);
    await restored.replay(live.entries);
    assertRejected(restored.say(id, ANA, { ...sealed, target }), 'STALE_MLS_EPOCH');
  });

  it('closes a DM from which a moderator removed a user, with one entry', async () => {
    const live = new LoggingShard();
    const id = directConversationRaw(ANA, BO);
    live.say(id, ANA, { peer: BO });
    const restored = live.backUp();
    live.run(id, { kind: COMMAND_KIND.manageMembers, change: 'removed', role: 0, users: [BO] });
    assert.equal(live.entries.length, 1);
    await restored.replay(live.entries);
    assert.deepEqual(
      [restored.view(id).closed, restored.view(id).getMembership(BO)],
      [true, 'left'],
    );
  });
});

describe('applying other changes after a restore', () => {
  it('revokes a link with its guests, and ends a link that was used up', async () => {
    const { live, id } = startGroup();
    const once = { invite: testId(2, 5), secret: testId(2, 5).slice(8) };
    live.invite(id, ANA, INVITE);
    live.invite(id, ANA, { ...once, usesMax: 1 });
    live.accept(id, DEE, { isGuest: true });
    const restored = live.backUp();
    live.revokeInvite(id, ANA);
    live.accept(id, testId(5), once);
    assert.deepEqual(await restored.replay(live.entries), ['invite.revoked', 'invite.used_up']);
    assert.equal(restored.view(id).getMembership(DEE), 'left');
    for (const link of [INVITE, once])
      assertRejected(restored.accept(id, testId(6), link), 'INVITE_UNKNOWN');
  });

  it('deletes messages with their pins, and takes replies out of their threads', async () => {
    const { live, id } = startGroup();
    const [pinned = 0, root = 0] = [BO, BO].map((user) => getSequence(live.say(id, user)));
    const reply = getSequence(live.say(id, CEM, { threadRoot: root }));
    live.say(id, ANA, { bodyKind: BODY_KIND.pin, target: pinned });
    const restored = live.backUp();
    live.deleteMessage(id, ANA, pinned);
    live.deleteMessage(id, CEM, reply);
    const withReply = restored.readOverlay(id, root).thread;
    await restored.replay(live.entries);
    const deleted = [pinned, root, reply].map((one) => restored.readOverlay(id, one).deleted);
    assert.deepEqual(deleted, [true, false, true]);
    assert.deepEqual(restored.view(id).pins, []);
    assert.notDeepEqual(restored.readOverlay(id, root).thread, withReply);
    assert.equal(restored.getMyView(id, CEM).unreadCount, live.getMyView(id, CEM).unreadCount);
  });

  it('never deletes another message that has the same sequence', async () => {
    const { live, id } = startGroup();
    const restored = live.backUp();
    const sequence = getSequence(live.say(id, BO));
    live.deleteMessage(id, BO, sequence);
    assert.deepEqual(await restored.backUp().replay(live.entries), []);
    // The other message even has the same sender and time.
    const clientMessageId = testId(99, 9);
    assert.equal(getSequence(restored.say(id, BO, { clientMessageId })), sequence);
    assert.deepEqual(await restored.replay(live.entries), []);
    assert.equal(restored.readOverlay(id, sequence), decodeOverlay(new Uint8Array(0)));
  });

  it('applies the newest value of each setting that is stricter than the restored one', async () => {
    const { live, id } = startGroup({ addMembersToo: true, slowModeMs: 5000 });
    live.update(id, ANA, { properties: { channel: true } });
    const restored = live.backUp();
    live.update(id, ANA, { properties: { archived: true } });
    live.update(id, ANA, { properties: { archived: false, channel: false } });
    live.update(id, ANA, { settings: { ...OPEN_GROUP, sendAdminsOnly: true } });
    live.update(id, NO_ID, { keepMs: HOUR_MS, properties: { messageTimerMs: 60_000 } });
    live.update(id, ANA, { encrypt: true });
    const upsert = { kind: COMMAND_KIND.upsertGroup, applicationKey: '', members: [] } as const;
    live.run(id, { ...upsert, settings: {}, extension: { lock: LOCK_BIT.name } });
    live.close(id, ANA);
    await restored.replay(live.entries);
    const read = (shard: LoggingShard): object => {
      const { properties, settings, keeping, locks, closed, keys } = shard.view(id);
      return { properties, keeping, locks, closed, isEncrypted: !!keys, ...settings };
    };
    assert.deepEqual(read(restored), { ...read(live), slowModeMs: 5000 });
    assert.equal(live.view(id).closed && live.view(id).locks, LOCK_BIT.name);
  });

  it('keeps a retention period that was lengthened without an entry', async () => {
    const { live, id } = startGroup();
    live.update(id, ANA, { keepMs: HOUR_MS, properties: { messageTimerMs: 60_000 } });
    const logged = [...live.entries];
    live.nowMs += 1000;
    live.update(id, ANA, { keepMs: 0, properties: { messageTimerMs: 0 } });
    assert.deepEqual(await live.backUp().replay(logged), []);
  });

  for (const state of ['lacks', 'has an earlier version of'])
    it(`keeps the bans of a keyed group that the backup ${state}, for when it is created again`, async () => {
      const live = new LoggingShard();
      const [id, caller] = [deriveKeyedGroup('order-1'), getSystemUser(0)];
      const upsert = { kind: COMMAND_KIND.upsertGroup, applicationKey: 'order-1' } as const;
      const create = (shard: LoggingShard, members: Uint8Array[], type?: string): ApplyResult =>
        shard.run(id, { ...upsert, settings: {}, members, ...(type && { extension: { type } }) });
      const empty = live.backUp();
      create(live, [BO, CEM], 'order');
      const restored = state === 'lacks' ? empty : live.backUp();
      live.restrict(id, CEM, { isBanned: true });
      live.run(id, { kind: COMMAND_KIND.setLifecycle, state: 'deleted', caller });
      live.nowMs += 1000;
      create(live, [BO, CEM]);
      live.restrict(id, BO, { isBanned: true });
      assert.equal((await restored.replay(live.entries)).at(-1), 'member.banned');
      assert.deepEqual(await restored.replay(live.entries), []);
      assertRejected(create(restored, [BO, CEM], 'order'), 'BLOCKED');
      getSequence(create(restored, [CEM], 'order'));
      const add = { kind: COMMAND_KIND.manageMembers, change: 'added', role: ROLE.member } as const;
      assertRejected(restored.run(id, { ...add, users: [BO] }), 'BLOCKED');
    });

  it('keeps a ban in a direct conversation that the backup lacks', async () => {
    const live = new LoggingShard();
    const [id, restored] = [directConversationRaw(ANA, BO), live.backUp()];
    getSequence(live.say(id, ANA, { peer: BO }));
    live.restrict(id, BO, { isBanned: true });
    assert.deepEqual(await restored.replay(live.entries), ['member.banned']);
    assertRejected(restored.say(id, BO, { peer: ANA }), 'ROLE_REQUIRED');
    getSequence(restored.say(id, ANA, { peer: BO }));
    assertRejected(restored.say(id, BO, { peer: ANA }), 'ROLE_REQUIRED');
  });

  it('deletes a message again if its trim requested a report', async () => {
    const { live, id } = startGroup();
    const [expired, undelivered] = [getSequence(live.say(id, BO)), getSequence(live.say(id, BO))];
    const restored = live.backUp();
    live.trim(id, { deletes: true, from: expired, through: expired });
    live.trim(id, { deletes: true, from: undelivered, through: 0 });
    assert.deepEqual(await restored.replay(live.entries), ['message.deleted']);
    assert.equal(restored.readOverlay(id, undelivered).deleted, true);
  });

  it("deletes an application's conversation, but not a later one with its key", async () => {
    const live = new LoggingShard();
    const [id, caller] = [deriveKeyedGroup('order-1', 7), getSystemUser(7)];
    const upsert = { kind: COMMAND_KIND.upsertGroup, applicationKey: 'order-1', caller } as const;
    const create = { ...upsert, name: 'Order 1', settings: {}, members: [BO] };
    live.run(id, create);
    for (let i = 0; i < 300; i++) live.say(id, BO);
    const before = live.backUp();
    live.restrict(id, BO, { mutedUntilMs: live.nowMs + HOUR_MS, caller });
    live.run(id, { kind: COMMAND_KIND.setLifecycle, state: 'deleted', caller });
    live.trim(id, { deletes: false, from: 0, through: 0 });
    getSequence(live.run(id, create));
    const { names } = await replayEntries(before.target, live.entries);
    assert.deepEqual([...names.values()], ['Order 1']);
    const { isDeleted, firstKept, head } = before.view(id);
    assert.deepEqual([isDeleted, firstKept], [true, head]);
    assert.deepEqual(await live.backUp().replay(live.entries), []);
  });
});

describe('a replay', () => {
  function changeEverything(): ReturnType<typeof startGroup> & { readonly restored: LoggingShard } {
    const { live, id } = startGroup();
    live.invite(id, ANA, { usesMax: 1 });
    const sequence = getSequence(live.say(id, BO));
    const restored = live.backUp();
    live.accept(id, DEE);
    live.deleteMessage(id, BO, sequence);
    live.remove(id, ANA, BO);
    live.add(id, ANA, [BO], ROLE.admin);
    live.setRole(id, ANA, CEM, ROLE.guest);
    live.restrict(id, DEE, { isBanned: true });
    live.update(id, ANA, { properties: { archived: true } });
    return { live, id, restored };
  }

  it('changes nothing the second time, or in a state that has the changes, and logs nothing', async () => {
    const { live, id, restored } = changeEverything();
    assert.equal((await restored.replay(live.entries)).length, 7);
    assert.deepEqual(restored.entries, []);
    for (const shard of [restored, live.backUp()]) {
      const { head } = shard.view(id);
      assert.deepEqual(await shard.replay(live.entries), []);
      assert.equal(shard.view(id).head, head);
    }
  });

  it('skips conversations that the backup lacks or another node stores', async () => {
    const { live, restored } = changeEverything();
    const lacking = await replayEntries(new LoggingShard().target, live.entries);
    assert.deepEqual(new Set(lacking.outcomes.values()), new Set(['unchanged']));
    const remote = await replayEntries({ ...restored.target, isLocal: () => false }, live.entries);
    assert.deepEqual(new Set(remote.outcomes.values()), new Set(['elsewhere']));
  });

  it('reports the entries that it cannot apply, and claims no outcome for them', async () => {
    const { live, restored } = changeEverything();
    const propose = (): Promise<never> =>
      Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'it is quarantined'));
    const broker = { ...restored.target.broker, propose };
    const [first = assert.fail(), ...others] = live.entries;
    const entries = [{ ...first, kind: 'invite.suspended' }, ...others];
    const { failures, outcomes } = await replayEntries({ ...restored.target, broker }, entries);
    assert.deepEqual(
      new Set(failures.values()),
      new Set(['a newer version of Parley recorded it', 'it is quarantined']),
    );
    const rest = entries.filter(({ id }) => !failures.has(id)).map(({ kind }) => kind);
    assert.deepEqual(rest, ['member.returned']);
    assert.equal(outcomes.size, 1);
  });
});
