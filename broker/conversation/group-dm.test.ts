import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newApplicationUser } from '../../core/rules/application.ts';
import { EMPTY, hex } from '../../core/bytes.ts';
import {
  COMMAND_KIND,
  NO_ID,
  type Command,
  type OpenGroupDmCommand,
  type SendCommand,
} from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { deriveGroupDm } from '../../core/rules/group-dm.ts';
import { encodeId } from '../../core/ids.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import type { ApplyResult, ConversationView } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { assertRejected, getSequence, OPEN_GROUP, Shard, testId } from './test-kit.ts';

type Change = Exclude<Command, SendCommand>;

const [ANN, BOB, CID, EVE] = [testId(1), testId(2), testId(3), testId(4)];
const USERS = [ANN, BOB, CID];
const DM = deriveGroupDm(USERS);
const SECRET = new Uint8Array(8).fill(7);
const OPEN: OpenGroupDmCommand = {
  ...{ kind: COMMAND_KIND.openGroupDm, timeMs: 0, key: DM, caller: ANN, users: USERS },
  ...{ name: 'Ann, Bob, Cid', isBlocked: false, hasKeys: false, alias: EMPTY },
};
const INVITE = {
  ...{ kind: COMMAND_KIND.createInvite, invite: testId(9), secret: SECRET, target: NO_ID },
  ...{ usesMax: 0, expireTimeMs: 0 },
} as const;

class DmShard extends Shard {
  constructor(featureLevel: number = FEATURE_LEVEL.groupDms) {
    super();
    this.settings({ featureLevel });
  }

  open(fields: Partial<OpenGroupDmCommand> = {}): ApplyResult {
    return this.change({ ...OPEN, ...fields });
  }

  change(command: Change): ApplyResult {
    return this.apply(encodeCommand(command));
  }

  import(command: Change): ApplyResult {
    const bytes = encodeCommand(command);
    setOriginTime(bytes, 1_400_000_000_000);
    return this.apply(bytes);
  }

  read(key = DM): ConversationView {
    this.load(key);
    return this.machine.view(key) ?? assert.fail('no conversation');
  }
}

function assertUnchanged({ answer, row }: ApplyResult, head: number): void {
  assert.deepEqual([answer.is === 'commit' && answer.sequence, row], [head, undefined]);
}

/** Tries every command that could admit Eve, publish the history or rank the members. */
function assertProtected(shard: DmShard, key: Uint8Array): void {
  const { head } = shard.read(key);
  const update = { kind: COMMAND_KIND.updateConversation, ifVersion: 0 } as const;
  const upsert = { kind: COMMAND_KIND.upsertGroup, applicationKey: '', settings: {} } as const;
  const manage = { kind: COMMAND_KIND.manageMembers, role: ROLE.owner } as const;
  const attempts = [
    { ...update, properties: { channel: true } },
    { ...update, properties: { archived: true } },
    { ...update, settings: { ...OPEN_GROUP, addMembersToo: true } },
    { kind: COMMAND_KIND.addMembers, users: [EVE], role: ROLE.member },
    { kind: COMMAND_KIND.setRole, user: ANN, role: ROLE.owner },
    { ...INVITE, invite: testId(10) },
    { kind: COMMAND_KIND.removeMember, user: BOB },
    { ...manage, change: 'added', users: [EVE] },
    { ...manage, change: 'role', users: [ANN] },
    { ...upsert, members: [EVE] },
    { ...upsert, members: [], extension: { properties: { channel: true } } },
    { ...OPEN, users: [...USERS, EVE] },
    { ...OPEN, users: [ANN, BOB, EVE] },
  ] as const;
  for (const caller of [ANN, EVE, NO_ID, SYSTEM_USER])
    for (const attempt of attempts) {
      const { answer } = shard.change({ ...attempt, timeMs: 0, key, caller });
      assert.equal(answer.is, 'refused', `kind ${attempt.kind} by ${hex(caller)}`);
      if (caller === EVE) assert.match(JSON.stringify(answer), /_UNKNOWN/);
    }
  const header = { timeMs: 0, key, caller: EVE };
  for (const isGuest of [false, true]) {
    const accept = { kind: COMMAND_KIND.acceptInvite, secret: SECRET, isGuest };
    assertRejected(shard.change({ ...header, ...accept }), 'INVITE_UNKNOWN');
  }
  const join = { kind: COMMAND_KIND.joinChannel, isAutomatic: false };
  assertRejected(shard.change({ ...header, ...join }), 'CONVERSATION_UNKNOWN');
  const create = { requestId: testId(1, 6), name: '', members: [EVE], settings: OPEN_GROUP };
  for (const command of [
    { kind: COMMAND_KIND.createGroup, ...create },
    { kind: COMMAND_KIND.addMembers, users: [EVE], role: ROLE.member },
  ])
    assertRejected(shard.import({ ...header, ...command }), 'ROLE_REQUIRED');
  for (const change of [{ name: 'ours' }, { keepMs: 1 }, { properties: { topic: 'x' } }])
    assertRejected(shard.update(key, ANN, change), 'ROLE_REQUIRED');
  assertRejected(shard.close(key, ANN), 'ROLE_REQUIRED');
  assert.equal(shard.read(key).head, head);
}

describe('a group DM', () => {
  it('has a fixed ID and command format', () => {
    assert.equal(hex(DM), '95a2f40afe6586518d0b297b34650870');
    assert.equal(
      hex(encodeCommand({ ...OPEN, name: 'A', hasKeys: true }).subarray(56)),
      `0300${USERS.map(hex).join('')}0100000041000000000001`,
    );
  });

  it('is the same conversation for every member and order, and survives a restart', () => {
    const shard = new DmShard();
    assert.equal(shard.open().members?.length, 3);
    shard.flush();
    shard.restart();
    assertUnchanged(shard.open({ caller: CID, users: [CID, BOB, ANN] }), 1);
    const view = shard.read();
    assert.deepEqual([view.kind, view.isGroupDm, view.groupDmUsers], ['group', true, USERS]);
    assert.deepEqual(
      USERS.map((user) => view.member(user, user)?.role),
      USERS.map(() => ROLE.member),
    );
  });

  it('is not created in a log from below its level', () => {
    const shard = new DmShard(FEATURE_LEVEL.hardening);
    assertRejected(shard.open(), 'FEATURE_DISABLED');
    const { id } = shard.createGroup(ANN, [BOB, CID]);
    assertRejected(shard.import({ ...OPEN, key: id }), 'FEATURE_DISABLED');
    assert.equal(shard.read(id).isGroupDm, false);
  });

  it('needs three to nine users of one application, including the caller, under their ID', () => {
    const shard = new DmShard();
    const ten = Array.from({ length: 10 }, (_, i) => testId(i + 1));
    for (const users of [[ANN, BOB], ten, [BOB, CID, EVE], [ANN, BOB, SYSTEM_USER]])
      assertRejected(shard.open({ users, key: deriveGroupDm(users) }), 'CONVERSATION_UNKNOWN');
    assertRejected(shard.open({ users: [ANN, BOB, EVE] }), 'CONVERSATION_UNKNOWN');
    const mixed = [ANN, BOB, newApplicationUser(7, 1, () => testId(5).subarray(6))];
    assertRejected(shard.open({ users: mixed, key: deriveGroupDm(mixed) }), 'USER_UNKNOWN');
    const nine = ten.slice(0, 9);
    assert.equal(shard.open({ users: nine, key: deriveGroupDm(nine) }).members?.length, 9);
  });

  it('never admits anybody else', () => {
    const shard = new DmShard();
    shard.open();
    assertProtected(shard, DM);
  });

  it('lets any member pin, set the timer and turn on encryption', () => {
    const shard = new DmShard();
    shard.open();
    const target = getSequence(shard.send({ to: DM, from: ANN }));
    getSequence(shard.send({ to: DM, from: BOB, bodyKind: BODY_KIND.pin, target }));
    shard.update(DM, CID, { properties: { messageTimerMs: 60_000 } });
    shard.update(DM, BOB, { encrypt: true });
    const { pins, properties, encryptedFrom } = shard.read();
    assert.deepEqual([pins, properties.messageTimerMs, encryptedFrom], [[target], 60_000, 5]);
    shard.remove(DM, CID, CID);
    assertRejected(shard.open(), 'ENCRYPTION_MISMATCH');
    assert.equal(shard.open({ hasKeys: true }).members?.length, 1);
  });

  it('brings back a user who left, without what the others wrote meanwhile', () => {
    const shard = new DmShard();
    shard.open();
    assert.equal(shard.remove(DM, CID, CID).resourceChanged, true);
    assert.deepEqual(shard.read().groupDmUsers, [ANN, BOB]);
    shard.send({ to: DM, from: ANN });
    assertUnchanged(shard.open({ isBlocked: true }), 3);
    assertRejected(shard.open({ caller: CID, isBlocked: true }), 'BLOCKED');
    assert.equal(getSequence(shard.open()), 4);
    assert.equal(shard.read().me(CID)?.historyFrom, 4);
  });

  it('is not created across a block', () => {
    assertRejected(new DmShard().open({ isBlocked: true }), 'BLOCKED');
  });

  it('does not bring back a removed or erased user, and forgets the erased name', () => {
    const shard = new DmShard();
    shard.open();
    const header = { timeMs: 0, key: DM, caller: SYSTEM_USER };
    const remove = { kind: COMMAND_KIND.manageMembers, change: 'removed', role: 0 } as const;
    shard.change({ ...header, ...remove, users: [BOB] });
    shard.change({ ...header, caller: NO_ID, kind: COMMAND_KIND.forgetMember, user: CID });
    assertRejected(shard.open({ caller: BOB }), 'NOT_A_MEMBER');
    assertUnchanged(shard.open(), 3);
    shard.flush();
    shard.restart();
    assert.deepEqual([shard.read().name, shard.read().groupDmUsers], ['', [ANN]]);
  });

  it('starts empty again after a backend deleted it', () => {
    const shard = new DmShard();
    shard.open();
    shard.send({ to: DM, from: ANN });
    const header = { timeMs: 0, key: DM, caller: SYSTEM_USER };
    shard.change({ ...header, kind: COMMAND_KIND.setLifecycle, state: 'deleted' });
    const sequence = getSequence(shard.open({ caller: BOB }));
    const { firstKept, memberCount, closed } = shard.read();
    assert.deepEqual([firstKept, memberCount, closed], [sequence, 3, false]);
  });
});

describe('an imported group DM', () => {
  it('loses the owner, links and publication that it had as a group', () => {
    const shard = new DmShard();
    const { id: key } = shard.createGroup(ANN, [BOB, CID], { sendAdminsOnly: true });
    shard.change({ ...INVITE, timeMs: 0, key, caller: ANN });
    shard.update(key, ANN, { properties: { channel: true } });
    assertRejected(shard.open({ key }), 'CONVERSATION_UNKNOWN');
    const convert = { ...OPEN, key, caller: NO_ID, users: [] };
    assert.equal(shard.import(convert).listingChanged, true);
    assertUnchanged(shard.import(convert), 3);
    assert.equal(shard.read(key).properties.channel, false);
    assert.equal(shard.read(key).member(ANN, ANN)?.role, ROLE.member);
    getSequence(shard.send({ to: key, from: BOB }));
    assertProtected(shard, key);
  });

  it('is found through an alias, which a user can replace if it is stale', () => {
    const shard = new DmShard();
    const alias = testId(1, 8);
    shard.import({ ...OPEN, key: alias });
    shard.import({ ...OPEN, alias });
    shard.import({ ...OPEN, alias: testId(2, 8) });
    shard.flush();
    shard.restart();
    const { answer } = shard.open();
    assert.deepEqual(answer.is === 'refused' && answer.details, { alias: encodeId('cnv', alias) });
    assert.equal(shard.machine.view(DM), undefined);
    assertRejected(shard.send({ to: DM, from: ANN }), 'CONVERSATION_UNKNOWN');
    assertUnchanged(shard.open({ key: alias }), 1);
    assert.equal(shard.open({ alias }).members?.length, 3);
    assert.equal(shard.read().name, OPEN.name);
  });

  it('is not opened for a subset of its members', () => {
    const shard = new DmShard();
    const key = testId(1, 8);
    shard.import({ ...OPEN, key, users: [...USERS, EVE] });
    assertRejected(shard.open({ key }), 'CONVERSATION_UNKNOWN');
  });
});
