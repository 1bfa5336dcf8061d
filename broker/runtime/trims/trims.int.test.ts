import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { describe, it } from 'mocha';
import { COMMAND_KIND, NO_ID, SEND_FLAG } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { groupConversationRaw } from '../../../core/ids.ts';
import { setOriginTime } from '../../../core/commands/origin-time.ts';
import { RowView } from '../../../core/commands/row.ts';
import { decodeOverlay } from '../../conversation/overlay.ts';
import { testId, buildMarkCommand, buildSendCommand } from '../../conversation/test-kit.ts';
import { renderMessage } from '../../service/render.ts';
import type { CurrentRow } from '../contract.ts';
import { StampClock } from '../log/stamp-clock.ts';
import {
  ALL_ROWS,
  ANA,
  BO,
  CEM,
  DIRECT,
  buildMessage,
  createGroup,
  removeMember,
} from '../testing/test-commands.ts';
import { advanceTime, TestNode } from '../testing/test-node.ts';
import { newApplicationUser } from '../../../core/rules/application.ts';
import { directConversationRaw } from '../../../core/ids.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import { SYSTEM_USER } from '../../../core/rules/system-user.ts';

/** A store scans for old messages one minute after startup. */
const KEPT_MS = 30_000;
const HOUR_MS = 3_600_000;
const SECRET = 'the-secret-one';

async function readRows(node: TestNode): Promise<readonly CurrentRow[]> {
  return node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
}

function isDeleted({ overlay }: CurrentRow): boolean {
  return overlay.length > 0 && decodeOverlay(overlay).deleted;
}

/** Returns true if the text appears anywhere in the state store. */
function isStored(node: TestNode, text: string): boolean {
  return [...node.medium.getContents().values()].some((value) => Buffer.from(value).includes(text));
}

describe('expiring messages', () => {
  it('are deleted within a minute of expiry, leaving no text in the state store', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1));
    gateway.command(buildMessage(2, { text: SECRET, expireAfterS: 30 }));
    await node.waitForFlush();
    assert.ok(isStored(node, SECRET));
    await advanceTime(node, 25_000);
    assert.equal((await readRows(node)).some(isDeleted), false);
    await advanceTime(node, 20_000);
    const rows = await readRows(node);
    assert.deepEqual(rows.map(isDeleted), [false, true, false]);
    await advanceTime(node, 30_000);
    assert.equal(isStored(node, SECRET), false);
    assert.equal((await readRows(node)).length, 3, 'once');
  });

  it('are reported as expired, like messages past their retention period', async () => {
    const node = await TestNode.create({ limits: { historyMs: KEPT_MS } });
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1));
    gateway.command(buildMessage(2, { expireAfterS: 1 }));
    await node.waitForFlush();
    await advanceTime(node, 90_000);
    const rows = (await readRows(node)).slice(0, 2);
    const listExpired = (keptMs: number): unknown[] =>
      rows.map((row) => renderMessage({ raw: DIRECT, slot: 0, keptMs }, row).expired);
    assert.deepEqual(listExpired(node.store.reads.historyMs), [true, true]);
    assert.deepEqual(listExpired(HOUR_MS), [false, true]);
  });

  it('stay, like messages past their retention period, while the store waits for legal holds', async () => {
    const node = await TestNode.create({ limits: { historyMs: KEPT_MS, awaitsHolds: true } });
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1));
    gateway.command(buildMessage(2, { expireAfterS: 1 }));
    await node.waitForFlush();
    await advanceTime(node, 90_000);
    assert.deepEqual((await readRows(node)).map(isDeleted), [false, false]);
    Object.assign(node.store.options.limits, { awaitsHolds: false });
    await advanceTime(node, 20_000);
    assert.deepEqual((await readRows(node)).slice(0, 2).map(isDeleted), [true, true]);
  });

  it('are also deleted after a restart, even if they were never flushed', async () => {
    const node = await TestNode.create({ limits: { flushIntervalMs: 600_000 } });
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1, { text: SECRET, expireAfterS: 1 }));
    await node.time.settle();
    await advanceTime(node, 15_000);
    assert.deepEqual((await readRows(node)).map(isDeleted), [true, false]);
    node.connectGateway().command(buildMessage(2, { expireAfterS: 60 }));
    await node.time.settle();
    await node.restart();
    await advanceTime(node, 90_000);
    assert.deepEqual((await readRows(node)).map(isDeleted), [true, false, true, false]);
  });
});

describe('a deleted conversation', () => {
  it('leaves no text in the state store, even if the node restarts after the first step', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    for (let n = 1; n <= 600; n++) gateway.command(buildMessage(n, { text: SECRET }));
    await node.waitForFlush();
    const kind = COMMAND_KIND.setLifecycle;
    gateway.command(
      encodeCommand({ kind, timeMs: 0, key: DIRECT, caller: SYSTEM_USER, state: 'deleted' }),
    );
    await node.time.settle();
    await node.restart();
    assert.ok(isStored(node, SECRET));
    await advanceTime(node, 60_000);
    assert.equal(isStored(node, SECRET), false);
    assert.equal((await node.until(node.store.reads.loadConversation(DIRECT)))?.firstKept, 601);
  });
});

describe('history past its retention period', () => {
  it('is trimmed if all members have read it, and deleted if some have not', async () => {
    const node = await TestNode.create({ limits: { historyMs: KEPT_MS } });
    const gateway = node.connectGateway();
    for (const n of [1, 2, 3]) gateway.command(buildMessage(n, { text: `${SECRET} ${n}` }));
    await node.time.settle();
    gateway.command(buildMarkCommand(DIRECT, BO, { read: 2 }));
    gateway.command(buildMarkCommand(DIRECT, ANA, { read: 3 }));
    await advanceTime(node, 45_000);
    assert.equal((await readRows(node)).length, 3);
    gateway.command(buildMessage(4));
    await advanceTime(node, 40_000);
    const view = await node.until(node.store.reads.loadConversation(DIRECT));
    assert.equal(view?.firstKept, 3);
    assert.equal(view.me(BO)?.unreadCount, 1, 'the new one');
    const rows = await readRows(node);
    assert.deepEqual(rows.slice(2, 4).map(isDeleted), [true, false]);
    assert.ok(rows.slice(0, 3).every(({ row }) => new RowView(row).body.length === 0));
    await node.waitForFlush();
    assert.equal(isStored(node, SECRET), false);
  });

  it('follows a conversation’s shorter retention or the operator’s override, regardless of the default', async () => {
    const node = await TestNode.create({ limits: { historyMs: 10 * HOUR_MS } });
    node.connectGateway().command(buildMessage(1, { text: SECRET }));
    await node.time.settle();
    const keep = async (keepMs: number): Promise<void> => {
      const kind = COMMAND_KIND.updateConversation;
      const change = { kind, timeMs: 0, key: DIRECT, caller: NO_ID, ifVersion: 0, keepMs };
      node.connectGateway().command(encodeCommand(change));
      await node.time.settle();
    };
    await keep(KEPT_MS);
    await node.restart();
    await advanceTime(node, 75_000);
    assert.equal((await readRows(node)).map(isDeleted)[0], true);
    await node.waitForFlush();
    assert.equal(isStored(node, SECRET), false);
    node.connectGateway().command(buildMessage(2));
    await keep(0);
    await node.restart();
    await advanceTime(node, 75_000);
    assert.ok(!(await readRows(node)).slice(1).some(isDeleted));
  });

  it('is kept if the operator gave its conversation a longer period than the default', async () => {
    const node = await TestNode.create({ limits: { historyMs: KEPT_MS } });
    const gateway = node.connectGateway();
    gateway.command(buildMessage(1));
    const kind = COMMAND_KIND.updateConversation;
    gateway.command(
      encodeCommand({ kind, timeMs: 0, key: DIRECT, caller: NO_ID, ifVersion: 0, keepMs: HOUR_MS }),
    );
    await advanceTime(node, 85_000);
    assert.equal((await readRows(node)).map(isDeleted)[0], false);
  });

  it('is kept until the clock is confirmed', async () => {
    const node = await TestNode.create({ limits: { historyMs: KEPT_MS } });
    node.connectGateway().command(buildMessage(1));
    const isConfirmed = mock.getter(StampClock.prototype, 'isConfirmed', () => false);
    await advanceTime(node, 85_000).finally(() => isConfirmed.mock.restore());
    assert.deepEqual((await readRows(node)).map(isDeleted), [false]);
    await advanceTime(node, 20_000);
    assert.deepEqual((await readRows(node)).map(isDeleted), [true, false]);
  });

  it('does not count as undelivered if one of two members received it and its sender has left', async () => {
    const node = await TestNode.create({ limits: { undeliveredMs: KEPT_MS } });
    const gateway = node.connectGateway();
    const group = groupConversationRaw(ANA, testId(5));
    gateway.command(createGroup(testId(5), [BO, CEM]));
    for (const n of [1, 2])
      gateway.command(buildSendCommand({ to: group, from: CEM, clientMessageId: testId(n, 9) }));
    await node.time.settle();
    gateway.command(buildMarkCommand(group, BO, { delivered: 2 }));
    gateway.command(removeMember(group, CEM));
    await advanceTime(node, 85_000);
    const rows = await node.until(node.store.reads.readRows(group, ALL_ROWS));
    assert.deepEqual(rows.slice(1, 3).map(isDeleted), [false, true]);
  });

  it('is deleted if it stayed undelivered for too long, and kept if someone received it', async () => {
    const node = await TestNode.create({ limits: { undeliveredMs: KEPT_MS } });
    const gateway = node.connectGateway();
    for (const n of [1, 2]) gateway.command(buildMessage(n));
    await node.time.settle();
    gateway.command(buildMarkCommand(DIRECT, BO, { delivered: 1 }));
    await advanceTime(node, 45_000);
    gateway.command(buildMessage(3));
    await advanceTime(node, 40_000);
    assert.deepEqual((await readRows(node)).map(isDeleted).slice(0, 3), [false, true, false]);
    assert.deepEqual(
      (await readRows(node)).map(({ row }) => new RowView(row).sender)[0],
      testId(1),
    );
    const { reads } = node.store;
    const logged = await node.until(
      reads.readAccess(reads.getShard(DIRECT), { after: 0, epoch: 0 }),
    );
    assert.equal(logged.values.length, 1, 'a restore must delete the message again');
  });

  it('is not deleted as undelivered if it was imported, or if a backend reads it', async () => {
    const node = await TestNode.create({ limits: { undeliveredMs: KEPT_MS } });
    const gateway = node.connectGateway();
    const imported = buildSendCommand({
      to: DIRECT,
      from: ANA,
      peer: BO,
      clientMessageId: testId(2, 9),
      body: getCodec(ContentSchema).encode({ message: { origin: { timeMs: 1 } } }),
    });
    setOriginTime(imported, 1);
    gateway.command(imported);
    const body = getCodec(ContentSchema).encode({ message: { silent: true } });
    gateway.command(buildMessage(1, { body, flags: SEND_FLAG.silent }));
    const [from, peer] = [newApplicationUser(7, 1), newApplicationUser(7, 1)];
    const to = directConversationRaw(from, peer);
    gateway.command(buildMessage(1, { to, from, peer }));
    await advanceTime(node, 85_000);
    assert.deepEqual((await readRows(node)).map(isDeleted), [false, true, false]);
    assert.deepEqual((await node.until(node.store.reads.readRows(to, ALL_ROWS))).map(isDeleted), [
      false,
    ]);
  });

  it('is deleted as undelivered if it has a field from a newer version', async () => {
    const node = await TestNode.create({ limits: { undeliveredMs: KEPT_MS } });
    const known = getCodec(ContentSchema).encode({ message: { silent: true } });
    // Field 1000 has the value 1.
    const body = Uint8Array.of(...known, 0xc0, 0x3e, 1);
    node.connectGateway().command(buildMessage(1, { body, flags: SEND_FLAG.silent }));
    await advanceTime(node, 85_000);
    assert.deepEqual((await readRows(node)).map(isDeleted), [true, false]);
  });
});
