/** An exception in `apply` stops the shard on every replica, so no number that a command can hold may cause one. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { COMMAND_KIND, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import { getSequence, Shard, testId } from './test-kit.ts';

const [OWNER, MEMBER] = [testId(1), testId(2)];
const U32_MAX = 2 ** 32 - 1;
const VALUES = [2 ** 16, 2 ** 31, U32_MAX, 2 ** 32, 2 ** 48 - 1, 2 ** 48, Number.MAX_SAFE_INTEGER];
const ROOT = 2;

function listCommands(shard: Shard, key: Uint8Array, value: number) {
  const u32 = Math.min(value, U32_MAX);
  const header = { timeMs: 0, key, caller: OWNER };
  const send = (fields: object) => () =>
    shard.send({ to: key, from: OWNER, outbox: shard.createOutbox(), clientSeq: 1, ...fields });
  const updateThread = (root: number, readThrough: number) => () =>
    shard.apply(
      encodeCommand({
        ...header,
        kind: COMMAND_KIND.updateThread,
        root,
        readThrough,
        following: true,
      }),
    );
  const settings = {
    historyAll: true,
    sendAdminsOnly: false,
    addMembersToo: true,
    slowModeMs: u32,
  };
  return {
    clientSeq: send({ clientSeq: value }),
    after: send({ clientSeq: value, after: value - 1 }),
    'reply target': send({ target: value }),
    'edit target': send({ target: value, bodyKind: BODY_KIND.edit }),
    'outbox target': send({
      target: value,
      bodyKind: BODY_KIND.edit,
      flags: SEND_FLAG.targetIsClientSeq,
    }),
    'pin target': send({ target: value, bodyKind: BODY_KIND.pin }),
    threadRoot: send({ threadRoot: value }),
    expireAfterS: send({ expireAfterS: u32 }),
    markers: () => shard.mark(key, MEMBER, { read: value, delivered: value }),
    'hidden sequence': () => shard.hide(key, OWNER, value),
    'followed root': updateThread(value, 0),
    'thread marker': updateThread(ROOT, value),
    muteUntilMs: () => shard.setMyState(key, OWNER, { muteUntilMs: value }),
    clearedThrough: () => shard.setMyState(key, OWNER, { clearedThrough: value }),
    keepMs: () => shard.update(key, OWNER, { keepMs: value }),
    ifVersion: () => shard.update(key, OWNER, { name: 'a name', ifVersion: value }),
    slowModeMs: () => shard.update(key, OWNER, { settings }),
    messageTimerMs: () => shard.update(key, OWNER, { properties: { messageTimerMs: u32 * 1000 } }),
    'invitation limits': () => shard.invite(key, OWNER, { usesMax: u32, expireTimeMs: value }),
    mutedUntilMs: () =>
      shard.apply(
        encodeCommand({
          ...header,
          kind: COMMAND_KIND.restrictUser,
          caller: SYSTEM_USER,
          user: MEMBER,
          mutedUntilMs: value,
        }),
      ),
  };
}

function setUp(value: number) {
  const shard = new Shard();
  shard.settings({});
  const { id } = shard.createGroup(OWNER, [MEMBER]);
  const send = (threadRoot = 0): number =>
    getSequence(
      shard.send({ to: id, from: OWNER, outbox: shard.createOutbox(), clientSeq: 1, threadRoot }),
    );
  assert.equal(send(), ROOT);
  return { shard, send, head: send(ROOT), commands: listCommands(shard, id, value) };
}

describe('a command with a very large number', () => {
  for (const field of Object.keys(setUp(0).commands)) {
    it(`leaves the conversation usable: ${field}`, () => {
      for (const value of VALUES) {
        const { shard, send, head, commands } = setUp(value);
        commands[field as keyof typeof commands]();
        shard.restart();
        assert.ok(send() > head);
      }
    });
  }
});
