// @gate
/**
 * Runs random single-node histories in which the power can fail at any point: during a sync, a flush, a load or
 * startup. The responses that clients received serve as the model.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { text } from '../../core/bytes.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { RECORD } from '../../core/wire/record.ts';
import { BODY_KIND, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import { testId, buildMarkCommand, buildSendCommand } from '../conversation/test-kit.ts';
import type { TestGateway } from './testing/test-gateway.ts';
import { TestNode } from './testing/test-node.ts';

const PAIRS = 5;
const IN_FLIGHT_MAX = 8;
const ALL = { from: 1, through: 1e9, limit: 1e9, newest: false };

interface SentMessage {
  readonly clientSeq: number;
  readonly kind: 'message' | 'delete';
  readonly text: string;
  readonly target: number;
  /** The acknowledged sequence number, or 0 if unknown. */
  sequence: number;
}

interface TestChat {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly conversation: Uint8Array;
  readonly outbox: Uint8Array;
  readonly sent: SentMessage[];
  readThrough: number;
}

class CrashSimulation {
  readonly node: TestNode;
  readonly random: () => number;
  readonly talks: TestChat[];
  gateway!: TestGateway;
  #pending = new Map<number, SentMessage>();
  #marks = new Map<number, { readonly conversation: TestChat; readonly through: number }>();

  constructor(node: TestNode, seed: number) {
    this.node = node;
    const random = seededRandom(seed);
    this.random = () => random.unit();
    this.talks = Array.from({ length: PAIRS }, (_, i) => {
      const [from, to] = [testId(2 * i + 1), testId(2 * i + 2)];
      const conversation = directConversationRaw(from, to);
      return { from, to, conversation, outbox: testId(i, 7), sent: [], readThrough: 0 };
    });
  }

  connect(): void {
    this.gateway = this.node.connectGateway();
    this.gateway.addRoutes(
      this.talks.flatMap(({ from, to }, i) => [[2 * i, from] as const, [2 * i + 1, to] as const]),
      true,
    );
    this.#pending.clear();
    this.#marks.clear();
    for (const chat of this.talks)
      for (const sent of chat.sent) if (sent.sequence === 0) this.#submit(chat, sent);
  }

  act(): void {
    const conversation = this.talks[Math.floor(this.random() * PAIRS)];
    assert.ok(conversation !== undefined);
    const known = conversation.sent.filter(({ sequence }) => sequence > 0);
    if (this.random() < 0.15 && known.length > 0) {
      const through = known[Math.floor(this.random() * known.length)]?.sequence ?? 1;
      const request = this.gateway.command(
        buildMarkCommand(conversation.conversation, conversation.to, { read: through }),
      );
      this.#marks.set(request, { conversation, through });
      return;
    }
    if (conversation.sent.length - known.length >= IN_FLIGHT_MAX) return;
    const clientSeq = conversation.sent.length + 1;
    const messages = known.filter(({ kind }) => kind === 'message');
    const victim =
      this.random() < 0.1 ? messages[Math.floor(this.random() * messages.length)] : undefined;
    const sent: SentMessage =
      victim === undefined
        ? { clientSeq, kind: 'message', text: `m${clientSeq}`, target: 0, sequence: 0 }
        : { clientSeq, kind: 'delete', text: '', target: victim.sequence, sequence: 0 };
    conversation.sent.push(sent);
    this.#submit(conversation, sent);
  }

  /** Records the acknowledgements received. */
  collectAcks(): void {
    for (const record of this.gateway.got.splice(0)) {
      const sent = this.#pending.get(record.request);
      if (record.request !== 0 && sent !== undefined) {
        assert.equal(record.kind, RECORD.commit, 'a send of this history is never refused');
        assert.ok(sent.sequence === 0 || sent.sequence === record.position);
        sent.sequence = record.position;
      }
      const mark = this.#marks.get(record.request);
      if (mark !== undefined && record.kind === RECORD.commit)
        mark.conversation.readThrough = Math.max(mark.conversation.readThrough, mark.through);
    }
  }

  async check(): Promise<void> {
    for (const chat of this.talks) {
      const rows = await this.node.until(this.node.store.reads.readRows(chat.conversation, ALL));
      const bySequence = new Map(rows.map((row) => [row.sequence, row]));
      assert.deepEqual(
        [...bySequence.keys()],
        rows.map((_, i) => i + 1),
      );
      const deleted = new Set<number>();
      let last = 0;
      for (const sent of chat.sent) {
        if (sent.sequence === 0) continue;
        const current = bySequence.get(sent.sequence);
        assert.ok(current !== undefined, `acknowledged ${sent.text} is lost`);
        const row = new RowView(current.row);
        if (sent.kind === 'delete') {
          // Deleting an already deleted message returns the row of the first delete.
          deleted.add(sent.target);
          continue;
        }
        assert.equal(row.clientSeq, sent.clientSeq);
        assert.ok(sent.sequence > last, 'order of the outbox');
        last = sent.sequence;
      }
      for (const sent of chat.sent) {
        const current = bySequence.get(sent.sequence);
        if (current === undefined || sent.kind === 'delete') continue;
        const row = new RowView(current.row);
        if (deleted.has(sent.sequence)) {
          assert.ok(decodeOverlay(current.overlay).deleted && row.has(ROW_FLAG.redacted));
          assert.equal(row.body.length, 0);
        } else if (!decodeOverlay(current.overlay).deleted) assert.equal(text(row.body), sent.text);
      }
      await this.#checkCounts(chat, rows.length);
    }
  }

  async #checkCounts(chat: TestChat, head: number): Promise<void> {
    const { reads } = this.node.store;
    const view = await this.node.until(reads.loadConversation(chat.conversation));
    if (view === undefined) {
      assert.equal(head, 0);
      return;
    }
    const me = view.me(chat.to);
    assert.ok(me !== undefined && me.readThrough >= chat.readThrough);
    const { readThrough, unreadCount } = me;
    const rows = await this.node.until(reads.readRows(chat.conversation, ALL));
    const unread = rows.filter(
      ({ row, sequence, overlay }) =>
        sequence > readThrough &&
        new RowView(row).bodyKind === BODY_KIND.message &&
        !decodeOverlay(overlay).deleted,
    );
    assert.equal(unreadCount, unread.length);
  }

  #submit(chat: TestChat, sent: SentMessage): void {
    const { from, to, conversation, outbox } = chat;
    const { clientSeq, target } = sent;
    const request = this.gateway.command(
      buildSendCommand({
        to: conversation,
        from,
        peer: to,
        outbox,
        clientSeq,
        after: clientSeq - 1,
        clientMessageId: testId(clientSeq, 9),
        text: sent.text,
        target,
        bodyKind: sent.kind === 'delete' ? BODY_KIND.delete : BODY_KIND.message,
      }),
    );
    this.#pending.set(request, sent);
  }
}

async function runSimulation(seed: number): Promise<void> {
  const limits = {
    flushIntervalMs: 200,
    hotTailBytesMax: 20_000,
    blockCacheBytesMax: 20_000,
    residentBytesMax: 2000,
  };
  const node = new TestNode({ seed, limits });
  const history = new CrashSimulation(node, seed);
  for (let life = 0; life < 8; life++) {
    await node.start();
    history.connect();
    const steps = 10 + Math.floor(history.random() * 40);
    for (let step = 0; step < steps; step++) {
      for (let i = Math.floor(history.random() * 6); i > 0; i--) history.act();
      if (history.random() < 0.3) node.time.skip(Math.floor(history.random() * 120));
      await node.time.runIterations(Math.floor(history.random() * 4));
      history.collectAcks();
    }
    if (history.random() < 0.3) await node.time.advance(300);
    history.collectAcks();
    assert.equal(node.fatal, undefined);
    node.crash();
    if (history.random() < 0.3) {
      // The power fails again during startup.
      const started = node.store.start();
      started.catch(() => undefined);
      await node.time.runIterations(Math.floor(history.random() * 12));
      node.crash();
    }
  }
  await node.start();
  history.connect();
  await node.time.advance(100);
  history.collectAcks();
  for (const { sent } of history.talks)
    for (const { sequence } of sent)
      assert.ok(sequence > 0, 'everything is acknowledged in the end');
  await history.check();
  await node.waitForFlush();
  await node.restart();
  await history.check();
}

describe('a store that loses power at any turn', () => {
  for (const first of [1, 7, 13].map(deriveSeed))
    it(`keeps acknowledged sends exactly once and in order (R138, R139, R144; seeds ${first}–${first + 5})`, async () => {
      for (let seed = first; seed < first + 6; seed++) {
        try {
          await runSimulation(seed);
        } catch (error) {
          throw new assert.AssertionError({
            message: `seed ${seed}: ${String(error)}`,
            operator: (error as Error).stack ?? '',
          });
        }
      }
    });
});
