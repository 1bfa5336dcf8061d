// @gate
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId } from '../../core/ids.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  ListMessagesRequestSchema,
  ListMessagesResponseSchema,
  ListRowsRequestSchema,
  ListRowsResponseSchema,
  type ListMessagesResponse,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import {
  SyncConversationRequestSchema,
  SyncConversationResponseSchema,
} from '../../proto/gen/parley/client/v1/sync_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { BO, DIRECT, buildMessage } from '../runtime/testing/test-commands.ts';
import { TestNode } from '../runtime/testing/test-node.ts';
import { PAGE_BYTES_MAX, PAGE_MAX } from './message-reads.ts';
import { queryStore } from './testing/query-store.ts';

const LIST = {
  method: 'Messages.List',
  request: ListMessagesRequestSchema,
  response: ListMessagesResponseSchema,
} as const;
const ROWS = {
  method: 'Messages.ListRows',
  request: ListRowsRequestSchema,
  response: ListRowsResponseSchema,
} as const;
const SYNC = {
  method: 'Sync.SyncConversation',
  request: SyncConversationRequestSchema,
  response: SyncConversationResponseSchema,
} as const;

const conversationId: string = encodeId('cnv', DIRECT);
/** Close to the maximum content size, in bytes. */
const LARGE = 60_000;
const COUNT = 40;
const EPOCH = 1_700_000_000;
/** The last edited message that still fits in a page. */
const LAST_OF_PAGE: number = Math.floor(PAGE_BYTES_MAX / LARGE);
const contents = getCodec(ContentSchema);
const createText = (bytes: number): { text: { body: string } } => ({
  text: { body: 'x'.repeat(bytes) },
});

/** Ana sends Bo messages of the given size, then edits each one to be `edited` bytes long. */
async function setUpMessages(bytes: number, edited = 0, limits = {}): Promise<TestNode> {
  const node = await TestNode.create({ limits });
  const gateway = node.connectGateway();
  const message = contents.encode({ message: createText(bytes) });
  for (let n = 1; n <= COUNT; n++) gateway.command(buildMessage(n, { body: message }));
  await node.time.settle();
  for (let n = 1; n <= COUNT && edited > 0; n++) {
    gateway.command(buildEdit(n, COUNT + n, edited));
    await node.time.settle();
  }
  return node;
}

function buildEdit(target: number, clientSeq: number, bytes: number): Uint8Array {
  const body = contents.encode({
    edit: { target: { sequence: target }, message: createText(bytes) },
  });
  return buildMessage(clientSeq, { bodyKind: BODY_KIND.edit, target, body });
}

const getSequences = (page: Pick<Plain<ListMessagesResponse>, 'messages'>): number[] =>
  page.messages.map(({ sequence }) => sequence);

const range = (from: number, through: number): number[] =>
  Array.from({ length: through - from + 1 }, (_, i) => from + i);

describe('pages of large messages', () => {
  it('stop short of the requested count, report that, and continue on the next page', async () => {
    const node = await setUpMessages(LARGE);
    const within = Math.floor(PAGE_BYTES_MAX / LARGE);
    const newest = await queryStore(node, BO, LIST, { conversationId, limit: PAGE_MAX });
    assert.deepEqual(getSequences(newest), range(COUNT - within + 1, COUNT));
    assert.deepEqual([newest.cut, newest.head, newest.first], [true, COUNT, 1]);
    let seen = getSequences(newest);
    for (let isCut = true; isCut;) {
      const [before] = seen;
      const page = await queryStore(node, BO, LIST, {
        conversationId,
        before: before ?? 0,
        limit: 200,
      });
      isCut = page.cut;
      assert.ok(page.messages.length > 0);
      seen = [...getSequences(page), ...seen];
    }
    assert.deepEqual(seen, range(1, COUNT));
    let upwards = [1];
    for (let isCut = true; isCut;) {
      const after = upwards.at(-1) ?? 0;
      const page = await queryStore(node, BO, LIST, { conversationId, after, limit: 200 });
      isCut = page.cut;
      upwards = [...upwards, ...getSequences(page)];
    }
    assert.deepEqual(upwards, range(1, COUNT));
    const around = await queryStore(node, BO, LIST, { conversationId, around: 20, limit: 200 });
    assert.ok(around.cut && around.messages.length <= within);
    const found = getSequences(around);
    assert.deepEqual(found, range(found[0] ?? 0, found.at(-1) ?? 0));
    assert.ok(found.includes(20) && found.includes(21));
  });

  it('return every message from the first one when an export starts with `after` 0', async () => {
    const node = await setUpMessages(10);
    const seen: number[] = [];
    for (;;) {
      const page = await queryStore(node, BO, LIST, {
        conversationId,
        after: seen.at(-1) ?? 0,
        limit: 7,
      });
      if (page.messages.length === 0) break;
      seen.push(...getSequences(page));
    }
    assert.deepEqual(seen, range(1, COUNT));
    const page = async (place: object): Promise<number[]> =>
      getSequences(await queryStore(node, BO, LIST, { conversationId, limit: 7, ...place }));
    assert.deepEqual(await page({ around: 0 }), range(1, 7));
    assert.deepEqual(await page({ atTimeMs: 0 }), range(1, 7));
    assert.deepEqual(await page({ before: 0 }), []);
    assert.deepEqual(await page({}), range(COUNT - 6, COUNT));
    await assert.rejects(page({ sequence: 0 }), { reason: 'MESSAGE_UNKNOWN' });
  });

  it('are complete when below the size limit', async () => {
    const node = await setUpMessages(1_000);
    const page = await queryStore(node, BO, LIST, { conversationId, limit: PAGE_MAX });
    assert.deepEqual([page.messages.length, page.cut], [COUNT, false]);
  });

  it('end at their cursor when they contain rows', async () => {
    const node = await setUpMessages(LARGE);
    const seen: number[] = [];
    for (let sequence = 0; sequence < COUNT;) {
      const cursor = { epoch: EPOCH, sequence };
      const page = await queryStore(node, BO, ROWS, { conversationId, cursor, limit: PAGE_MAX });
      assert.ok(page.rows.length > 0 && page.rows.length * LARGE <= PAGE_BYTES_MAX);
      seen.push(...page.rows.map((row) => row.sequence));
      sequence = page.cursor?.sequence ?? COUNT;
      assert.equal(sequence, seen.at(-1));
    }
    assert.deepEqual(seen, range(1, COUNT));
  });

  it('start at the first row for a cursor without an epoch or sequence', async () => {
    const node = await setUpMessages(10);
    const cursor = { epoch: 0, sequence: 0 };
    const { rows } = await queryStore(node, BO, ROWS, { conversationId, cursor, limit: 1 });
    assert.equal(rows[0]?.sequence, 1);
    assert.deepEqual(
      getSequences(await queryStore(node, BO, SYNC, { conversationId, cursor })),
      range(1, COUNT),
    );
  });

  it('leave the remainder as a gap in a sync', async () => {
    const node = await setUpMessages(LARGE);
    const sync = await queryStore(node, BO, SYNC, { conversationId, limit: PAGE_MAX });
    const [oldest] = getSequences(sync);
    assert.ok(sync.messages.length * LARGE <= PAGE_BYTES_MAX);
    assert.deepEqual([sync.hole?.after, sync.hole?.before], [0, oldest]);
    assert.equal(sync.cursor?.sequence, COUNT);
  });

  it('report each changed message once in a sync, page by page', async () => {
    const node = await setUpMessages(10, LARGE);
    const cursor = { epoch: EPOCH, sequence: COUNT };
    const changed: number[] = [];
    let pageToken = '';
    do {
      const page = await queryStore(node, BO, SYNC, { conversationId, cursor, pageToken });
      assert.ok(page.changed.length > 0 && page.changed.length * LARGE <= PAGE_BYTES_MAX);
      changed.push(...page.changed.map(({ sequence }) => sequence));
      pageToken = page.nextPageToken;
    } while (pageToken !== '');
    assert.deepEqual(changed, range(1, COUNT));
  });

  it('lose no change in a sync when another change is made while a page is being read', async () => {
    // With caches this small, every row is read from disk.
    const limits = { blockCacheBytesMax: 1000, hotTailBytesMax: 1000 };
    for (let steps = 0; steps < 16; steps++) {
      const node = await setUpMessages(10, LARGE, limits);
      await node.waitForFlush();
      await node.restart();
      const gateway = node.connectGateway();
      const cursor = { epoch: EPOCH, sequence: COUNT };
      const first = queryStore(node, BO, SYNC, { conversationId, cursor });
      // Release disk reads one at a time, so that the edit lands between two of them.
      let release = node.holdState();
      for (let step = 0; step < 30; step++) {
        if (step === steps) gateway.command(buildEdit(LAST_OF_PAGE, COUNT + COUNT + 1, LARGE));
        await node.time.settle();
        release();
        release = node.holdState();
      }
      release();
      const reported = new Set<number>();
      for (let page = await first; ;) {
        for (const { sequence } of page.changed) reported.add(sequence);
        if (page.nextPageToken === '') break;
        const pageToken = page.nextPageToken;
        page = await queryStore(node, BO, SYNC, { conversationId, cursor, pageToken });
      }
      assert.deepEqual(
        [...reported].sort((a, b) => a - b),
        range(1, COUNT),
        `after ${steps} looks`,
      );
    }
  });

  it('read at most one more changed row than fits in a page', async () => {
    const node = await setUpMessages(10, LARGE);
    const range = { above: COUNT, through: COUNT, limit: 256, bytesMax: 3 * LARGE };
    const { rows, through, isWhole } = await node.until(node.store.reads.changed(DIRECT, range));
    assert.deepEqual([rows.length, through, isWhole], [2, COUNT + 2, false]);
    const rest = { ...range, above: through, bytesMax: COUNT * 2 * LARGE };
    const others = await node.until(node.store.reads.changed(DIRECT, rest));
    assert.deepEqual([others.rows.length, others.through], [COUNT - 2, 2 * COUNT]);
    assert.ok(others.isWhole);
  });
});
