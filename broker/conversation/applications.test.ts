import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BUILT_IN, newApplicationUser } from '../../core/rules/application.ts';
import { hex } from '../../core/bytes.ts';
import {
  COMMAND_KIND,
  NO_ID,
  type SetLifecycleCommand,
  type UpsertExtension,
} from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import {
  LOCK_BIT,
  MEMBER_PROPERTIES,
  type MemberProperty,
} from '../../core/rules/property-locks.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import { deriveKeyedGroup, getSystemUser, SYSTEM_USER } from '../../core/rules/system-user.ts';
import type { ApplyResult } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  assertRejected,
  buildSendCommand,
  getSequence,
  OPEN_GROUP,
  Shard,
  testId,
} from './test-kit.ts';

const [SHOP, CLINIC] = [7, 8];
const createUser = (application: number, number: number): Uint8Array =>
  newApplicationUser(application, 1, () => testId(number).subarray(6));
const [ANN, BOB] = [createUser(SHOP, 1), createUser(SHOP, 2)];
const [PATIENT, STAFF] = [createUser(CLINIC, 3), createUser(BUILT_IN, 4)];
const BACKEND = getSystemUser(SHOP);
const GROUP = deriveKeyedGroup('k', SHOP);
const DIRECT = directConversationRaw(ANN, STAFF);
const HEADER = { timeMs: 0, key: GROUP, caller: BACKEND };
const UPSERT = {
  ...HEADER,
  kind: COMMAND_KIND.upsertGroup,
  applicationKey: 'k',
  settings: {},
  members: [],
};
const ADD = {
  ...HEADER,
  kind: COMMAND_KIND.manageMembers,
  change: 'added',
  role: ROLE.owner,
} as const;

/** Has a group of the type `order`, which Ann owns. */
class ShopShard extends Shard {
  constructor() {
    super();
    this.settings({});
    this.upsert({ type: 'order' });
    this.apply(encodeCommand({ ...ADD, users: [ANN] }));
  }

  upsert(extension: UpsertExtension, key = GROUP): ApplyResult {
    return this.apply(encodeCommand({ ...UPSERT, key, extension }));
  }

  setState(state: SetLifecycleCommand['state'], key = GROUP, caller = BACKEND): ApplyResult {
    return this.apply(
      encodeCommand({ timeMs: 0, key, caller, kind: COMMAND_KIND.setLifecycle, state }),
    );
  }

  createDirect(a: Uint8Array, b: Uint8Array, caller = BACKEND): ApplyResult {
    const key = directConversationRaw(a, b);
    return this.apply(
      encodeCommand({ timeMs: 0, key, caller, kind: COMMAND_KIND.createDirect, users: [a, b] }),
    );
  }

  post(to: Uint8Array, from: Uint8Array): ApplyResult {
    return this.send({ to, from, clientSeq: this.index });
  }
}

describe('the boundary between applications', () => {
  it("gives another application's backend the response for a missing conversation", () => {
    const shard = new ShopShard();
    for (const caller of [SYSTEM_USER, getSystemUser(CLINIC)]) {
      const run = (key: Uint8Array) =>
        [
          shard.post(key, caller),
          shard.close(key, caller),
          shard.setState('deleted', key, caller),
          shard.apply(encodeCommand({ ...UPSERT, key, caller, name: 'x' })),
          shard.apply(encodeCommand({ ...ADD, key, caller, users: [STAFF] })),
          shard.apply(
            encodeCommand({
              timeMs: 0,
              key,
              caller,
              kind: COMMAND_KIND.restrictUser,
              user: ANN,
              isBanned: true,
            }),
          ),
        ].map(({ answer }) => answer);
      assert.deepEqual(run(GROUP), run(deriveKeyedGroup('missing', SHOP)));
    }
    assertRejected(shard.post(shard.createGroup(STAFF, []).id, BACKEND), 'CONVERSATION_UNKNOWN');
  });

  it('lets no member bring in an outsider', () => {
    const shard = new ShopShard();
    shard.invite(GROUP, ANN);
    for (const outsider of [PATIENT, STAFF]) {
      const to = directConversationRaw(ANN, outsider);
      const own = shard.createGroup(outsider, []).id;
      for (const applied of [
        shard.createGroup(ANN, [outsider]).applied,
        shard.add(GROUP, ANN, [outsider]),
        shard.add(own, outsider, [ANN]),
        shard.invite(GROUP, ANN, { target: outsider }),
        shard.send({ to, from: ANN, peer: outsider }),
        shard.send({ to, from: outsider, peer: ANN }),
        shard.update(to, ANN, { peer: outsider, properties: { messageTimerMs: 1000 } }),
      ])
        assertRejected(applied, 'USER_UNKNOWN');
      assertRejected(shard.accept(GROUP, outsider), 'INVITE_UNKNOWN');
    }
    assertRejected(shard.accept(GROUP, BOB, { isGuest: true }), 'INVITE_UNKNOWN');
    getSequence(shard.accept(GROUP, BOB));
  });

  it('keeps channels and imports apart from applications', () => {
    const shard = new ShopShard();
    const publish = { properties: { channel: true } };
    assertRejected(shard.update(shard.createGroup(ANN, []).id, ANN, publish), 'ROLE_REQUIRED');
    const key = shard.createGroup(STAFF, []).id;
    getSequence(shard.update(key, STAFF, publish));
    const join = encodeCommand({
      timeMs: 0,
      key,
      caller: ANN,
      kind: COMMAND_KIND.joinChannel,
      isAutomatic: true,
    });
    const imported = buildSendCommand({ to: GROUP, from: STAFF });
    setOriginTime(imported, 1);
    for (const command of [join, imported])
      assertRejected(shard.apply(command), 'CONVERSATION_UNKNOWN');
  });

  it('lets the backend add staff, who cannot add other staff', () => {
    const shard = new ShopShard();
    const colleague = createUser(BUILT_IN, 5);
    getSequence(shard.apply(encodeCommand({ ...ADD, users: [STAFF] })));
    getSequence(shard.add(GROUP, STAFF, [BOB]));
    for (const applied of [
      shard.add(GROUP, STAFF, [colleague]),
      shard.apply(encodeCommand({ ...ADD, users: [PATIENT] })),
      shard.createDirect(ANN, PATIENT),
      shard.createDirect(STAFF, colleague),
      shard.createDirect(STAFF, ANN, SYSTEM_USER),
    ])
      assertRejected(applied, 'USER_UNKNOWN');
  });

  it('does not apply to entries from before the upgrade', () => {
    const shard = new Shard();
    shard.settings({ featureLevel: FEATURE_LEVEL.hardening });
    getSequence(shard.createGroup(STAFF, [ANN]).applied);
    assertRejected(shard.apply(encodeCommand(UPSERT)), 'CONVERSATION_UNKNOWN');
  });
});

describe("a named application's backend", () => {
  it('appears as the one system user, and can send to an archived group', () => {
    const shard = new ShopShard();
    getSequence(shard.update(GROUP, ANN, { properties: { archived: true } }));
    for (const { row } of [shard.post(GROUP, BACKEND), shard.close(GROUP, BACKEND)])
      assert.equal(hex(new RowView(row ?? assert.fail()).sender), hex(SYSTEM_USER));
    assert.deepEqual(shard.machine.view(GROUP)?.creator, SYSTEM_USER);
  });

  it('stores the application, type and locks as the expected bytes', () => {
    const shard = new ShopShard();
    shard.upsert({ lock: LOCK_BIT.name | LOCK_BIT.closed, properties: { topic: 't' } });
    const header = shard.flush()[0]?.value ?? assert.fail();
    assert.equal(header[1], 0b0110_0010);
    assert.equal(hex(header.slice(72, 88)), 'a000000000077000800073797374656d');
    assert.equal(hex(header.slice(-15)), '000000000100740108056f72646572');
    shard.setState('deleted');
    assert.equal(shard.flush()[0]?.value[1], 0b1100_0010);
  });

  for (const property of MEMBER_PROPERTIES)
    it(`locks and unlocks ${property}`, () => {
      const shard = new ShopShard();
      const { id } = shard.createGroup(ANN, []);
      const target = getSequence(shard.post(id, ANN));
      const update = (change: Parameters<Shard['update']>[2]) => () =>
        shard.update(id, ANN, change);
      const changes: Record<MemberProperty, () => ApplyResult> = {
        name: update({ name: 'x' }),
        description: update({ description: 'x' }),
        pictureMediaId: update({ pictureMediaId: 'x' }),
        settings: update({ settings: OPEN_GROUP }),
        keepMs: update({ keepMs: 1 }),
        encryption: update({ encrypt: true }),
        topic: update({ properties: { topic: 'x' } }),
        archived: update({ properties: { archived: true } }),
        messageTimerMs: update({ properties: { messageTimerMs: 1000 } }),
        channel: update({ properties: { channel: false } }),
        pins: () => shard.send({ to: id, from: ANN, bodyKind: BODY_KIND.pin, target }),
        closed: () => shard.close(id, ANN),
      };
      shard.upsert({ lock: 2 ** MEMBER_PROPERTIES.length - 1 }, id);
      shard.restart();
      assertRejected(changes[property](), 'ROLE_REQUIRED', { locked: property });
      assertRejected(shard.update(id, BOB, { name: 'x' }), 'CONVERSATION_UNKNOWN');
      getSequence(shard.update(id, NO_ID, { name: '' }));
      shard.upsert({ unlock: LOCK_BIT[property] }, id);
      getSequence(changes[property]());
    });

  it('removes staff from a direct conversation, and restores it despite a block', () => {
    const shard = new ShopShard();
    shard.block(ANN, STAFF, true);
    shard.createDirect(STAFF, ANN);
    shard.apply(encodeCommand({ ...ADD, key: DIRECT, change: 'removed', users: [STAFF] }));
    assertRejected(shard.post(DIRECT, STAFF), 'NOT_A_MEMBER');
    assertRejected(shard.post(DIRECT, ANN), 'CONVERSATION_CLOSED');
    assertRejected(shard.setState('open', DIRECT), 'NOT_A_MEMBER');
    assert.equal(shard.createDirect(STAFF, ANN).members?.length, 1);
    shard.setState('deleted', DIRECT);
    shard.restart();
    assert.equal(shard.createDirect(STAFF, ANN).members?.length, 2);
    assertRejected(shard.post(DIRECT, STAFF), 'BLOCKED');
    shard.block(ANN, STAFF, false);
    getSequence(shard.post(DIRECT, STAFF));
    assert.equal(shard.getMyView(DIRECT, ANN).unreadCount, 1);
  });

  it('erases a deleted group in steps that respect a hold, and then frees its key', () => {
    const shard = new ShopShard();
    shard.invite(GROUP, ANN);
    for (let i = 0; i < 298; i++) shard.post(GROUP, ANN);
    shard.apply(
      encodeCommand({
        timeMs: 0,
        key: testId(0, 5),
        caller: NO_ID,
        kind: COMMAND_KIND.holds,
        held: ANN,
      }),
    );
    assert.partialDeepStrictEqual(shard.setState('deleted'), {
      trimmed: { from: 1, through: 256 },
      isHeld: true,
    });
    assertRejected(shard.post(GROUP, BACKEND), 'CONVERSATION_UNKNOWN');
    assertRejected(shard.setState('open'), 'CONVERSATION_UNKNOWN');
    assertRejected(shard.upsert({}), 'OVERLOADED');
    const step = (): ApplyResult => shard.trim(GROUP, { deletes: false, from: 0, through: 0 });
    assert.partialDeepStrictEqual(step(), { trimmed: { from: 257, through: 300 }, isHeld: true });
    assertRejected(shard.upsert({ type: 'other' }), 'BAD_FIELD');
    assert.equal(getSequence(shard.upsert({})), 302);
    assert.equal(step().trimmed, undefined);
    assertRejected(shard.accept(GROUP, BOB), 'INVITE_UNKNOWN');
  });

  it("keeps a member's own expiry from bypassing a locked timer", () => {
    const shard = new ShopShard();
    const send = (expireAfterS: number, from = ANN): ApplyResult =>
      shard.send({ to: GROUP, from, clientSeq: shard.index, expireAfterS });
    getSequence(send(5));
    shard.upsert({ lock: LOCK_BIT.messageTimerMs });
    assertRejected(send(5), 'ROLE_REQUIRED', { locked: 'messageTimerMs' });
    shard.upsert({ properties: { messageTimerMs: 60_000 } });
    assertRejected(send(59), 'ROLE_REQUIRED', { locked: 'messageTimerMs' });
    for (const applied of [send(0), send(60), send(5, BACKEND)]) getSequence(applied);
  });
});
