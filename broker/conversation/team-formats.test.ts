import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY, hex } from '../../core/bytes.ts';
import { COMMAND_KIND, markServerAdmin } from '../../core/commands/command.ts';
import { decodeCommand, encodeCommand } from '../../core/commands/command-codec.ts';
import { deriveGroupDm } from '../../core/rules/group-dm.ts';
import { toPollShape } from '../../core/commands/poll-shape.ts';
import { FEATURE_LEVEL } from './features.ts';
import { decodeOverlay, encodeOverlay, NO_OVERLAY } from './overlay.ts';
import { decodeShardSettings, encodeShardSettings } from './shard-settings.ts';
import { readStoredHeader } from './stored-header.ts';
import { buildSendCommand, Shard, testId } from './test-kit.ts';

const [ANN, BOB, CID] = [testId(1), testId(2), testId(3)];
const USERS = [ANN, BOB, CID];
/** The size of the fields that every command starts with. */
const COMMAND_HEADER = 56;

function createShard(): Shard {
  const shard = new Shard();
  shard.settings({ featureLevel: FEATURE_LEVEL.channelRules });
  shard.flush();
  return shard;
}

function flushHeader(shard: Shard): Uint8Array {
  return readStoredHeader(shard.flush()[0]?.value ?? assert.fail()).header;
}

describe('disk formats of group DMs, channel rules, polls and edited mentions', () => {
  it('encode the command that opens a group DM, and its header kind', () => {
    const command = {
      ...{ kind: COMMAND_KIND.openGroupDm, timeMs: 0, key: deriveGroupDm(USERS), caller: ANN },
      ...{ users: USERS, name: 'AB', alias: EMPTY, isBlocked: false, hasKeys: true },
    };
    const bytes = encodeCommand(command);
    assert.equal(hex(bytes.subarray(0, 4)), '011a0000');
    assert.equal(
      hex(bytes.subarray(COMMAND_HEADER)),
      ['0300', ...USERS.map(hex), '020000004142', '00000000', '0001'].join(''),
    );
    const shard = createShard();
    shard.apply(bytes);
    assert.equal((flushHeader(shard)[1] ?? assert.fail()) & 3, 0);
  });

  it('encode a name claim after a command, and flag a server admin', () => {
    const command = {
      ...{ kind: COMMAND_KIND.closeConversation, timeMs: 0, key: testId(9), caller: ANN },
      nameClaim: { name: 'ab', untilMs: 7 },
    };
    const bytes = markServerAdmin(encodeCommand(command), true);
    assert.equal(hex(bytes.subarray(2, 4)), '0030');
    assert.equal(hex(bytes.subarray(COMMAND_HEADER)), '0200000061620700000000000000');
    assert.deepEqual(decodeCommand(bytes).nameClaim, command.nameClaim);
  });

  it('encode the rights of a channel’s members in the topic’s length', () => {
    for (const [rights, expected] of [
      [{ membersCanPin: true, membersCanSetTopic: false }, '0240'],
      [{ membersCanPin: false, membersCanSetTopic: true }, '0280'],
    ] as const) {
      const shard = createShard();
      const { id } = shard.createGroup(ANN, [BOB]);
      shard.update(id, ANN, { properties: { channel: true, topic: 'ab', ...rights } });
      assert.equal(hex(flushHeader(shard).subarray(-8)), `00000000${expected}6162`);
    }
  });

  it('encode the channel size limit last in the shard settings', () => {
    const shard = new Shard();
    shard.settings({});
    const stored = shard.flush()[0]?.value ?? assert.fail();
    const bytes = encodeShardSettings({ ...decodeShardSettings(stored), channelMembersMax: 258 });
    assert.equal(hex(bytes), `${hex(stored)}000000000000000002010000`);
    assert.equal(decodeShardSettings(bytes).channelMembersMax, 258);
  });

  it('encode a poll’s shape as one byte of its command and its row', () => {
    const shard = createShard();
    const { id } = shard.createGroup(ANN, [BOB]);
    const pollShape = toPollShape({ options: ['a', 'b', 'c'], multiple: true });
    const command = buildSendCommand({ to: id, from: ANN, clientMessageId: testId(7), pollShape });
    assert.equal(command[57], 0x13);
    assert.equal(shard.apply(command).row?.[138], 0x13);
  });

  it('encode edited mentions before an overlay’s reactions', () => {
    const overlay = { ...NO_OVERLAY, mentions: { all: true, users: BOB }, rest: Uint8Array.of(9) };
    const bytes = encodeOverlay(overlay);
    assert.equal(hex(bytes), `0108${'00'.repeat(34)}0110000000${hex(BOB)}09`);
    assert.deepEqual(decodeOverlay(bytes), overlay);
  });
});
