import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  COMMAND_KIND,
  markServerAdmin,
  type UpdateConversationCommand,
} from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import { getSettingsUpdate } from '../placement/shard-settings.ts';
import type { ApplyResult } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { DEFAULT_SETTINGS } from './shard-settings.ts';
import { assertRejected, buildSendCommand, getSequence, Shard, testId } from './test-kit.ts';

const [ANN, BOB, CID, DEE] = [testId(1), testId(2), testId(3), testId(4)];
const [OLD, NEW] = [FEATURE_LEVEL.hardening, FEATURE_LEVEL.channelRules];
const TOPIC = { properties: { topic: 'Tides' } };
const OPEN = { historyAll: true, sendAdminsOnly: false, addMembersToo: false, slowModeMs: 0 };

/** Ann owns the channel, and Bob is a member. */
class Channel {
  readonly shard = new Shard();
  readonly id: Uint8Array;
  readonly #message: number;
  #sends = 0;

  constructor(featureLevel: number = NEW) {
    this.shard.settings({ featureLevel, membersMax: 3 });
    this.id = this.shard.createGroup(ANN, [BOB]).id;
    this.update(ANN, { properties: { channel: true } });
    this.#message = getSequence(
      this.shard.send({ to: this.id, from: ANN, clientMessageId: testId(99, 9) }),
    );
  }

  update(
    caller: Uint8Array,
    change: Partial<UpdateConversationCommand>,
    isServerAdmin = false,
  ): ApplyResult {
    const header = { kind: COMMAND_KIND.updateConversation, timeMs: 0, key: this.id, ifVersion: 0 };
    return this.shard.apply(
      markServerAdmin(encodeCommand({ ...header, caller, ...change }), isServerAdmin),
    );
  }

  pin(from: Uint8Array, isServerAdmin = false): ApplyResult {
    const pin = { to: this.id, from, bodyKind: BODY_KIND.pin, target: this.#message };
    const command = buildSendCommand({ ...pin, clientMessageId: testId(++this.#sends, 9) });
    return this.shard.apply(markServerAdmin(command, isServerAdmin));
  }

  assertNoRights(user: Uint8Array, isServerAdmin = false): void {
    assertRejected(this.pin(user, isServerAdmin), 'ROLE_REQUIRED');
    assertRejected(this.update(user, TOPIC, isServerAdmin), 'ROLE_REQUIRED');
  }
}

describe("the rights of a channel's members", () => {
  it('cover pins and the topic in a new channel, and nothing else', () => {
    const channel = new Channel();
    getSequence(channel.update(BOB, TOPIC));
    channel.shard.restart();
    getSequence(channel.pin(BOB));
    assert.equal(channel.shard.machine.view(channel.id)?.properties.topic, 'Tides');
    assertRejected(channel.update(BOB, { ...TOPIC, name: 'mine' }), 'ROLE_REQUIRED');
    for (const other of [{ archived: true }, { membersCanPin: false }])
      assertRejected(channel.update(BOB, { properties: { topic: '', ...other } }), 'ROLE_REQUIRED');
  });

  it('are ignored before the upgrade, and stay off afterward until an owner turns them on', () => {
    const channel = new Channel(OLD);
    assert.equal(channel.update(ANN, { properties: { membersCanPin: true } }).row, undefined);
    channel.assertNoRights(BOB, true);
    channel.shard.settings({ featureLevel: NEW });
    channel.update(ANN, { properties: { channel: true } });
    channel.assertNoRights(BOB);
    assert.ok(channel.update(ANN, { properties: { membersCanPin: true } }).row);
    getSequence(channel.pin(BOB));
    assertRejected(channel.update(BOB, TOPIC), 'ROLE_REQUIRED');
  });

  it('exclude guests, muted members and announcement-only channels', () => {
    const channel = new Channel();
    const { shard, id: key } = channel;
    shard.add(key, ANN, [CID], ROLE.guest);
    shard.add(key, ANN, [DEE]);
    const mute = { timeMs: 0, key, caller: SYSTEM_USER, user: DEE, mutedUntilMs: 2e12 };
    shard.apply(encodeCommand({ kind: COMMAND_KIND.restrictUser, ...mute }));
    channel.assertNoRights(CID);
    channel.assertNoRights(DEE);
    channel.assertNoRights(DEE, true);
    channel.update(ANN, { settings: { ...OPEN, sendAdminsOnly: true } });
    channel.assertNoRights(BOB);
    getSequence(channel.pin(BOB, true));
  });

  it('yield to locks and to archiving', () => {
    const channel = new Channel();
    channel.update(ANN, { properties: { archived: true } });
    assertRejected(channel.update(BOB, TOPIC), 'CONVERSATION_CLOSED');
    getSequence(channel.update(BOB, { properties: { archived: false } }, true));
    const upsert = { timeMs: 0, key: channel.id, caller: SYSTEM_USER, applicationKey: '' };
    const fields = { settings: {}, members: [], extension: { lock: 4 | 16 | 1024 } };
    channel.shard.apply(encodeCommand({ kind: COMMAND_KIND.upsertGroup, ...upsert, ...fields }));
    channel.assertNoRights(BOB, true);
    assertRejected(channel.update(ANN, { properties: { membersCanPin: false } }), 'ROLE_REQUIRED');
  });

  it("end when it becomes private, as do a server admin's", () => {
    const channel = new Channel();
    assertRejected(channel.update(BOB, { properties: { channel: false } }, true), 'ROLE_REQUIRED');
    channel.update(ANN, { properties: { channel: false } });
    channel.assertNoRights(BOB, true);
    assertRejected(channel.update(ANN, { properties: { membersCanPin: true } }), 'BAD_FIELD');
  });
});

describe("a channel's size limit", () => {
  it('replaces the group limit after the upgrade, and a private group keeps its members', () => {
    const { shard, id } = new Channel(OLD);
    shard.settings({ featureLevel: OLD, membersMax: 3, channelMembersMax: 9 });
    assert.equal(shard.machine.settings.channelMembersMax, undefined);
    assertRejected(shard.add(id, ANN, [CID, DEE]), 'GROUP_FULL');
    shard.settings({ featureLevel: NEW, membersMax: 3 });
    assert.equal(shard.machine.view(id)?.membersMax, 10_000);
    shard.settings({ featureLevel: NEW, membersMax: 3, channelMembersMax: 5 });
    shard.restart();
    getSequence(shard.add(id, ANN, [CID, DEE]));
    assertRejected(shard.add(id, ANN, [testId(5), testId(6)]), 'GROUP_FULL');
    shard.update(id, ANN, { properties: { channel: false } });
    assert.equal(shard.machine.view(id)?.memberCount, 4);
    assertRejected(shard.add(id, ANN, [testId(5)]), 'GROUP_FULL');
  });

  it('is not proposed while the shard would ignore it', () => {
    const applied = { ...DEFAULT_SETTINGS, featureLevel: OLD };
    const wanted = { ...applied, channelMembersMax: 5 };
    assert.equal(getSettingsUpdate(wanted, applied), undefined);
    assert.equal(
      getSettingsUpdate({ ...wanted, featureLevel: NEW }, applied)?.channelMembersMax,
      5,
    );
  });
});

describe('a name claim', () => {
  const claim = (name: string, untilMs = 2e12): Pick<UpdateConversationCommand, 'nameClaim'> => ({
    nameClaim: { name, untilMs },
  });

  it('must match the name that the change lists, and must not have expired', () => {
    const channel = new Channel();
    for (const stale of [claim('other'), claim('', 0), claim('new', 1)])
      assertRejected(channel.update(ANN, { name: 'new', ...stale }), 'VERSION_CONFLICT');
    getSequence(channel.update(ANN, { name: 'new', ...claim('new') }));
    getSequence(
      channel.update(ANN, { properties: { channel: false }, name: 'private', ...claim('', 0) }),
    );
    const publish = { properties: { channel: true } };
    assertRejected(channel.update(ANN, { ...publish, ...claim('new') }), 'VERSION_CONFLICT');
    getSequence(channel.update(ANN, { ...publish, ...claim('private') }));
  });

  it('is ignored before the upgrade, and optional in old logs', () => {
    assert.ok(new Channel(OLD).update(ANN, { name: 'new', ...claim('other') }).row);
    assert.ok(new Channel().update(ANN, { name: 'new' }).row);
  });
});
