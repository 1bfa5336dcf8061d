import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ByteReader } from '../../core/bytes.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import { decodeAccountEvent, decodeReceipts } from '../../core/wire/link-payload.ts';
import { RECORD } from '../../core/wire/record.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { testId, buildMarkCommand } from '../conversation/test-kit.ts';
import {
  ANA,
  BO,
  CEM,
  DIRECT,
  createGroup,
  buildMessage,
  removeMember,
  sendMany,
} from './testing/test-commands.ts';
import {
  readHandles,
  decodeRowRecord,
  type TestGateway,
  getSequences,
} from './testing/test-gateway.ts';
import { TestNode } from './testing/test-node.ts';

function byNumber(a: number, b: number): number {
  return a - b;
}

const ALL_THREE = [
  [11, ANA],
  [12, BO],
  [13, CEM],
] as const;

/** Ana creates a group with Bo and Cem. */
function setUpGroup(gateway: TestGateway): Uint8Array {
  const requestId = testId(1, 6);
  gateway.command(createGroup(requestId, [BO, CEM]));
  return groupConversationRaw(ANA, requestId);
}

describe('pushes from a store to its gateways', () => {
  it('notify a removed member, who receives neither that row nor later ones (R008, case 49)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes(ALL_THREE);
    const conversation = setUpGroup(gateway);
    await node.time.settle();
    gateway.got.length = 0;
    gateway.command(removeMember(conversation, CEM));
    gateway.command(buildMessage(1, { to: conversation }));
    await node.time.settle();
    for (const record of gateway.getRecords(RECORD.row))
      assert.deepEqual(decodeRowRecord(record).handles.toSorted(byNumber), [11, 12]);
    const removed = gateway.getRecords(RECORD.conversation).filter(({ flags }) => flags === 1);
    assert.deepEqual(
      removed.map(({ handle }) => handle),
      [13],
    );
  });

  it('count users without a gateway as queued (case 44)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([[11, ANA]]);
    const alone = gateway.command(buildMessage(1));
    await node.time.settle();
    assert.equal(gateway.expectCommit(alone).queued, 1);
    gateway.addRoutes([[12, BO]]);
    const both = gateway.command(buildMessage(2));
    await node.time.settle();
    assert.equal(gateway.expectCommit(both).queued, 0);
    gateway.removeRoutes([12]);
    const again = gateway.command(buildMessage(3));
    await node.time.settle();
    assert.equal(gateway.expectCommit(again).queued, 1);
  });

  it('report a revoked session to its user’s gateways', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([[11, ANA]]);
    const session = testId(5, 5);
    const request = gateway.command(
      encodeCommand({
        kind: COMMAND_KIND.accountSessionRevoked,
        timeMs: 0,
        key: ANA,
        caller: NO_ID,
        session,
      }),
    );
    await node.time.settle();
    assert.ok(gateway.expectCommit(request).sequence > 0);
    const [pushed] = gateway.getRecords(RECORD.account);
    assert.equal(pushed?.handle, 11);
    assert.deepEqual(decodeAccountEvent(pushed?.payload ?? new Uint8Array(0)).session, session);
  });

  it('send typing indicators to the other members without logging them (case 51)', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes(ALL_THREE);
    gateway.command(buildMessage(1));
    await node.time.settle();
    const before = node.store.loop.frames;
    gateway.sendTyping(DIRECT, ANA, 1);
    gateway.sendTyping(DIRECT, CEM, 1);
    await node.time.settle();
    const typed = gateway.getRecords(RECORD.typingOut);
    assert.deepEqual(
      typed.map(({ payload }) => readHandles(new ByteReader(payload))),
      [[12]],
    );
    assert.equal(node.store.loop.frames, before);
  });

  it('tell a lagging gateway that it missed pushes, and report no progress in the meantime', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    const shard = node.store.map.getShard(DIRECT);
    gateway.addRoutes([[12, BO]], true);
    await node.time.advance(250);
    assert.equal(gateway.getRecords(RECORD.resync).length, 16);
    gateway.got.length = 0;
    const [link] = node.store.gateways.links;
    assert.ok(link !== undefined);
    const stalled = node.stall(0);
    gateway.command(buildMessage(1));
    await node.time.advance(250);
    assert.deepEqual(getSequences(gateway), []);
    stalled.resume();
    await node.time.advance(250);
    assert.deepEqual(
      gateway.getRecords(RECORD.resync).map((record) => record.shard),
      [shard],
    );
    const kinds = gateway.got.filter((record) => record.shard === shard).map(({ kind }) => kind);
    assert.ok(kinds.indexOf(RECORD.resync) < kinds.indexOf(RECORD.progress));
    gateway.command(buildMessage(2));
    await node.time.settle();
    assert.deepEqual(getSequences(gateway), [2]);
  });

  it('send delivery and read counts to authors in groups once per second', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([
      [11, ANA],
      [12, BO],
    ]);
    const conversation = setUpGroup(gateway);
    gateway.command(buildMessage(1, { to: conversation }));
    await node.time.settle();
    gateway.command(buildMarkCommand(conversation, BO, { delivered: 2 }));
    await node.time.advance(1100);
    const counts = gateway.getRecords(RECORD.receipts).flatMap(({ payload }) => {
      const input = new ByteReader(payload);
      const handles = readHandles(input);
      const decoded = decodeReceipts(input);
      return decoded.is === 'counts' ? [{ handles, items: decoded.items }] : [];
    });
    assert.deepEqual(counts, [
      { handles: [11], items: [{ sequence: 2, of: 2, queued: 1, delivered: 1, read: 0 }] },
    ]);
  });

  it('do not reveal hidden reads to the other user of a direct conversation', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes([
      [11, ANA],
      [12, BO],
    ]);
    gateway.command(buildMessage(1));
    await node.time.settle();
    const marks = [{ delivered: 1 }, { read: 1 }].map((mark) => ({ ...mark, hidesReads: true }));
    for (const mark of marks) {
      gateway.command(buildMarkCommand(DIRECT, BO, mark));
      await node.time.settle();
    }
    const peers = gateway.getRecords(RECORD.receipts).flatMap(({ payload }) => {
      const input = new ByteReader(payload);
      readHandles(input);
      const decoded = decodeReceipts(input);
      return decoded.is === 'peer' ? [[decoded.deliveredThrough, decoded.readThrough]] : [];
    });
    assert.deepEqual(peers, [[1, 0]]);
  });

  it('update unread counts within a second for members who had not read a deleted message', async () => {
    const node = await TestNode.create();
    const gateway = node.connectGateway();
    gateway.addRoutes(ALL_THREE);
    const conversation = setUpGroup(gateway);
    gateway.command(buildMessage(1, { to: conversation, mentions: [CEM] }));
    await node.time.settle();
    gateway.command(buildMarkCommand(conversation, BO, { read: 2 }));
    await node.time.settle();
    gateway.got.length = 0;
    const target = { bodyKind: BODY_KIND.delete, target: 2 } as const;
    gateway.command(buildMessage(2, { to: conversation, ...target }));
    await node.time.advance(1000);
    const counts = gateway.getRecords(RECORD.receipts).flatMap(({ payload }) => {
      const input = new ByteReader(payload);
      const handles = readHandles(input);
      const decoded = decodeReceipts(input);
      return decoded.is === 'me'
        ? [[handles, decoded.unreadCount, decoded.mentionCount, decoded.head]]
        : [];
    });
    assert.deepEqual(counts, [
      [[11], 0, 0, 3],
      [[13], 0, 0, 3],
    ]);
  });

  it('update unread counts after a delete even if the conversation is evicted before the sweep', async () => {
    const limits = { shards: 1, residentBytesMax: 1, flushIntervalMs: 20 };
    const node = await TestNode.create({ limits });
    const gateway = node.connectGateway();
    gateway.addRoutes([[13, CEM]]);
    const conversation = setUpGroup(gateway);
    gateway.command(buildMessage(1, { to: conversation, mentions: [CEM] }));
    await node.time.settle();
    gateway.got.length = 0;
    gateway.command(buildMessage(2, { to: conversation, bodyKind: BODY_KIND.delete, target: 2 }));
    await node.time.advance(2000);
    const counts = gateway.getRecords(RECORD.receipts).flatMap(({ payload }) => {
      const input = new ByteReader(payload);
      readHandles(input);
      const decoded = decodeReceipts(input);
      return decoded.is === 'me' ? [[decoded.unreadCount, decoded.mentionCount, decoded.head]] : [];
    });
    assert.deepEqual(counts, [[0, 0, 3]]);
  });

  it('flag large groups for heads, and send the conversation first to a mentioned user (R185)', async () => {
    const node = await TestNode.create({ limits: { groupHeadsMembersMin: 3 } });
    const gateway = node.connectGateway();
    gateway.addRoutes(ALL_THREE);
    const conversation = setUpGroup(gateway);
    gateway.command(buildMessage(1, { to: conversation }));
    await node.time.settle();
    assert.ok(gateway.getRecords(RECORD.row).every(({ flags }) => flags === 0b101));
    gateway.got.length = 0;
    gateway.command(buildMessage(2, { to: conversation, mentions: [CEM] }));
    await node.time.settle();
    const pushed = gateway.got.filter(({ kind }) => kind !== RECORD.commit);
    assert.deepEqual(
      pushed.map(({ kind }) => kind),
      [RECORD.conversation, RECORD.row],
    );
    assert.equal(pushed[0]?.handle, 13);
    assert.equal(gateway.getRecords(RECORD.row)[0]?.count, 3);
  });

  it('send a row once per gateway for all its users, with a separate frame for each gateway (R186, R187)', async () => {
    const node = await TestNode.create();
    const [one, two] = [node.connectGateway(), node.connectGateway()];
    one.addRoutes([
      [1, ANA],
      [2, BO],
    ]);
    two.addRoutes([[1, BO]]);
    one.command(buildMessage(1));
    await node.time.settle();
    assert.deepEqual(
      [one, two].map((gateway) => gateway.getRecords(RECORD.row).map(({ count }) => count)),
      [[2], [1]],
    );
  });

  it('send no old rows to a gateway that attaches during log replay', async () => {
    const node = await TestNode.create({ limits: { flushIntervalMs: 1e9 } });
    sendMany(node.connectGateway(), 1, 5);
    await node.time.settle();
    node.crash();
    const starting = node.store.start();
    const gateway = node.connectGateway();
    gateway.addRoutes([[12, BO]], true);
    await node.until(starting);
    assert.deepEqual(getSequences(gateway), []);
    assert.deepEqual(gateway.getRecords(RECORD.conversation), []);
    sendMany(gateway, 6, 1);
    await node.time.settle();
    assert.deepEqual(getSequences(gateway), [6]);
  });
});
