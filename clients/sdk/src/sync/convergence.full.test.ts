// @gate
// @group sdk
/**
 * Checks that the client converges regardless of arrival order (S7) and that messages are never lost or duplicated (S4,
 * S5). Uses random histories with lost replies, duplicate pushes, gaps, late pages, dropped connections and crashes.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import type { Timeline } from '../conversation-interface.ts';
import { getThreadFields } from '../log/thread-summary.ts';
import type { Body, ServerFrame } from '../protocol/contract.ts';
import {
  FakeEncryption,
  createCommit,
  createPlaintextCopy,
  encryptBody,
} from '../../test/fake-encryption.ts';
import type { FakeConversation } from '../../test/fake-conversation.ts';
import type { FakeConnection } from '../../test/fake-server.ts';
import { memoryStore } from '../storage/memory.ts';
import {
  ANA,
  BO,
  CY,
  messages,
  type TestDevice,
  textContent,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';

type Step =
  | {
      readonly is:
        | 'send'
        | 'theirs'
        | 'cut'
        | 'online'
        | 'crash'
        | 'wipe'
        | 'open'
        | 'read'
        | 'late'
        | 'flush'
        | 'keys';
    }
  | {
      readonly is: 'edit' | 'delete' | 'react' | 'my-edit' | 'my-react' | 'older' | 'jump';
      readonly at: number;
    }
  | { readonly is: 'replies'; readonly count: number }
  | { readonly is: 'wait'; readonly ms: number }
  | { readonly is: 'fault'; readonly kind: 'lost-commit' | 'double' | 'gap' | 'none' };

/** The message index, counting back from the newest message so that changes affect messages that are visible. */
const at = fc.nat({ max: 80 });
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom<Step>({ is: 'send' }, { is: 'theirs' }) },
  {
    weight: 3,
    arbitrary: fc.record({
      is: fc.constantFrom(
        'edit' as const,
        'delete' as const,
        'react' as const,
        'my-edit' as const,
        'my-react' as const,
        'older' as const,
        'jump' as const,
      ),
      at,
    }),
  },
  {
    weight: 3,
    arbitrary: fc.constantFrom<Step>(
      { is: 'cut' },
      { is: 'online' },
      { is: 'crash' },
      { is: 'wipe' },
      { is: 'open' },
      { is: 'open' },
      { is: 'read' },
      { is: 'late' },
      { is: 'late' },
      { is: 'flush' },
      { is: 'keys' },
    ),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      is: fc.constant('replies' as const),
      count: fc.constantFrom(1, 3, 260),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({ is: fc.constant('wait' as const), ms: fc.constantFrom(0, 5, 40, 400) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      is: fc.constant('fault' as const),
      kind: fc.constantFrom(
        'lost-commit' as const,
        'double' as const,
        'gap' as const,
        'none' as const,
      ),
    }),
  },
);

/**
 * Over a WebSocket, replies and pushes arrive in the order the server wrote them. If they travel in separate requests,
 * either one may arrive first.
 */
type Reordering = 'none' | 'replies' | 'pushes';
const BEHIND_MS = 30;

class Simulation {
  readonly fixture = new ClientFixture();
  readonly store = memoryStore();
  readonly conversation = this.fixture.server.direct(ANA, BO);
  readonly sent: string[] = [];
  phone!: TestDevice;
  /** Most timelines then hide replies, and share the cache with those that show them. */
  hasThreads = false;
  #open: Timeline[] = [];
  #late: (() => void)[] = [];
  #isLate = false;
  #fault: Extract<Step, { is: 'fault' }>['kind'] = 'none';
  #starts = 0;
  readonly #cacheBytesMax: number | undefined;
  readonly #ahead: Reordering;
  readonly #isSealed: boolean;
  readonly #e2ee: FakeEncryption | undefined;

  constructor(cacheBytesMax: number | undefined, ahead: Reordering, isSealed: boolean) {
    this.#cacheBytesMax = cacheBytesMax;
    this.#ahead = ahead;
    this.#isSealed = isSealed;
    this.#e2ee = isSealed ? new FakeEncryption() : undefined;
    if (!isSealed) return;
    this.fixture.server.features = ['encryption'];
    this.fixture.server.append(this.conversation, BO, createCommit(0));
  }

  /** The conversation as it would look on a server that could read its messages. */
  get open(): FakeConversation {
    return this.#isSealed ? createPlaintextCopy(this.conversation) : this.conversation;
  }

  theirs(body: Body): void {
    const isBare = !this.#isSealed || body.delete !== undefined;
    this.fixture.server.append(
      this.conversation,
      BO,
      isBare ? body : encryptBody(body, this.conversation.mlsCommit),
    );
  }

  /** Replies to the oldest message. */
  reply(count: number): void {
    if (!this.hasThreads || this.conversation.messages.get(1)?.deleted) return;
    if (this.conversation.head === 0) this.theirs({ message: textContent('root') });
    for (let i = 0; i < count; i++)
      this.theirs({
        message: { ...textContent(`reply ${this.conversation.head}`), threadRoot: 1 },
      });
  }

  async start(): Promise<void> {
    this.#starts += 1;
    this.phone = this.fixture.createDevice(ANA, {
      store: this.store,
      deviceId: 'dev_ana',
      seed: 1_000 + this.#starts,
      cacheBytesMax: this.#cacheBytesMax,
      e2ee: this.#e2ee,
    });
    await this.phone.client.start();
    const { host } = this.phone;
    this.fixture.server.onFrame = (frame, connection) => {
      const frames = this.#passing(frame, connection);
      const isBehind =
        frame.id === undefined ? this.#ahead === 'replies' : this.#ahead === 'pushes';
      if (!isBehind || frame.ready !== undefined) return frames;
      const copies = structuredClone(frames);
      host.after(BEHIND_MS, () => {
        for (const copy of copies) connection.pushRaw(copy);
      });
      return [];
    };
  }

  #passing(frame: ServerFrame, connection: FakeConnection): readonly ServerFrame[] {
    const isPage =
      (frame.result as { asOf?: number; changed?: unknown } | undefined)?.asOf !== undefined;
    if (isPage && this.#isLate) {
      const copy = structuredClone(frame);
      this.#late.push(() => connection.pushRaw(copy));
      return [];
    }
    if (this.#fault === 'lost-commit' && frame.commit !== undefined) return [];
    if (frame.rows === undefined) return [frame];
    if (this.#fault === 'double') return [frame, frame];
    const item = frame.rows.items?.[0];
    if (this.#fault !== 'gap' || item?.conversationId !== this.conversation.id) return [frame];
    const from = item.rows?.[0]?.sequence ?? 1;
    return [
      {
        gap: {
          scope: 'conversation',
          conversationId: this.conversation.id,
          from,
          head: item.head ?? from,
          epoch: 7,
        },
      },
    ];
  }

  async do(each: Step): Promise<void> {
    const { server } = this.fixture;
    const chat = this.phone.client.direct(BO);
    const options = { hideThreadReplies: this.hasThreads };
    const target = 'at' in each ? this.#message(each.at) : undefined;
    switch (each.is) {
      case 'send': {
        const text = `mine ${this.sent.length}`;
        this.sent.push(text);
        chat.send(textContent(text));
        // Wait for the send to be stored, because a crash may lose anything that is not stored yet.
        await this.phone.host.advance(0);
        return;
      }
      case 'theirs':
        this.theirs({ message: textContent(`theirs ${this.conversation.head}`) });
        return;
      case 'replies':
        return this.reply(each.count);
      case 'edit':
        // When the server cannot read messages, it is up to the devices to enforce that users only edit their own
        // messages.
        if (
          target !== undefined &&
          !this.#isDeleted(target) &&
          !(this.#isSealed && this.#isMine(target))
        )
          this.theirs({
            edit: {
              target: { sequence: target },
              message: textContent(`edited ${this.conversation.head}`),
            },
          });
        return;
      case 'delete':
        if (
          target !== undefined &&
          !this.#isDeleted(target) &&
          target % 3 === 0 &&
          !this.#isMine(target)
        )
          this.theirs({ delete: { target: { sequence: target } } });
        return;
      case 'react':
        if (target !== undefined && !this.#isDeleted(target))
          this.theirs({
            reaction: {
              target: { sequence: target },
              emoji: `e${this.conversation.head % 4}`,
              op: 'add',
            },
          });
        return;
      case 'my-edit':
      case 'my-react':
        return this.#mine(each.is, each.at);
      case 'older': {
        const timeline = chat.timeline('latest', options);
        await this.phone.host.advance(0);
        timeline.more('older').catch(() => undefined);
        return;
      }
      case 'jump': {
        const [oldest] = this.#open;
        if (this.#open.length > 2) this.#open.shift();
        oldest?.close();
        // Jump to an arbitrary position. Fetching the messages there may evict messages that were fetched earlier.
        const sequence = 1 + ((each.at * 97) % this.conversation.head);
        this.#open.push(chat.timeline({ sequence }, options));
        await this.phone.host.advance(5);
        return;
      }
      case 'cut':
        server.isUp = false;
        server.cut();
        return;
      case 'online':
        server.isUp = true;
        this.phone.host.emitSignal('online');
        return;
      case 'crash':
        this.phone.crash();
        await this.start();
        return;
      case 'wipe':
        // The browser drops the cache, but the user's own data remains (S12).
        this.phone.crash();
        await this.store.wipe('cache');
        await this.start();
        return;
      case 'open':
        chat.timeline('latest', options);
        return;
      case 'read':
        chat.markRead(this.conversation.head);
        return;
      case 'late':
        this.#isLate = true;
        return;
      case 'flush':
        this.#deliverLate();
        return;
      case 'keys':
        return this.#setKeys(this.#e2ee?.hasKeys === false);
      case 'fault':
        this.#fault = each.kind;
        return;
      case 'wait':
        await this.phone.host.advance(each.ms);
    }
  }

  /** Incoming messages cannot be decrypted until the keys are available again. */
  #setKeys(areHere: boolean): void {
    if (this.#e2ee === undefined) return;
    this.#e2ee.hasKeys = areHere;
    if (areHere) this.#e2ee.client?.keysCame(this.conversation.id);
  }

  /** Clears all faults, so that the network is up and nothing else is lost, and then advances time. */
  async heal(): Promise<void> {
    this.#fault = 'none';
    this.#setKeys(true);
    this.#deliverLate();
    this.fixture.server.isUp = true;
    this.phone.host.emitSignal('online');
    await this.phone.host.advance(60_000);
    this.theirs({ message: textContent('the last word') });
    await this.phone.host.advance(10_000);
  }

  async #checkTimeline(hideThreadReplies: boolean): Promise<void> {
    const timeline = this.phone.client.direct(BO).timeline('latest', { hideThreadReplies });
    await this.phone.host.advance(5_000);
    assert.equal(getTexts(timeline).at(-1), 'the last word');
    // Loading more than 200 messages would push the newest ones out of the window.
    for (let i = 0; i < 40 && messages(timeline).length <= 150; i++) {
      await Promise.all([timeline.more('older'), this.phone.host.advance(100)]);
    }
    const { open } = this;
    const expected = open
      .getPage(1, open.head)
      .filter(({ content }) => content?.secured === undefined)
      .filter((each) => !hideThreadReplies || !getThreadFields(each).threadRoot);
    const rows = messages(timeline);
    const [first = 0, last = 0] = [rows[0]?.sequence, rows.at(-1)?.sequence];
    const held = expected.filter((m) => first <= m.sequence && m.sequence <= last);
    assert.deepEqual(
      getTexts(timeline),
      held.map((m) => (m.deleted === true ? '(deleted)' : (m.content?.message?.text?.body ?? ''))),
    );
    assert.ok(rows.length >= Math.min(150, expected.length), `${rows.length} rows`);
    assert.deepEqual(
      rows.map((row) => row.reactions.map((r) => `${r.emoji}${r.count}`).sort()),
      held.map((m) => (m.reactions ?? []).map((r) => `${r.emoji}${r.count}`).sort()),
    );
  }

  async check(): Promise<void> {
    if (this.hasThreads) await this.#checkTimeline(true);
    await this.#checkTimeline(false);
    const chat = this.phone.client.direct(BO);
    const bodies = this.open.rows
      .filter((row) => row.senderUserId === ANA && row.body?.message !== undefined)
      .map((row) => row.body?.message?.text?.body);
    assert.deepEqual(bodies, this.sent, 'each own message once, in the order of writing');
    assert.deepEqual(await this.store.readOwn('outbox', { from: [], through: ['\uffff'] }), []);
    const mine = this.conversation.getResource(ANA).me;
    assert.equal(chat.info.get().unread, mine?.unreadCount);
    assert.equal(this.conversation.members.get(ANA)?.delivered, this.conversation.head);
    await this.#checkWeights();
  }

  /** Checks that the recorded page sizes match the stored data, no matter what has been evicted, erased or wiped (S12). */
  async #checkWeights(): Promise<void> {
    const all = { from: [], through: ['\uffff'] };
    const weights = new Map<string, number>();
    for (const { key, value } of await this.store.readCache('messages', all)) {
      const page = `${key[0]} ${Math.floor(Number(key[1]) / 64)}`;
      weights.set(page, (weights.get(page) ?? 0) + JSON.stringify(value).length);
    }
    const records = await this.store.readCache('pages', all);
    assert.deepEqual(
      new Map(records.map(({ key, value }) => [key.join(' '), (value as { bytes: number }).bytes])),
      weights,
    );
  }

  #deliverLate(): void {
    this.#isLate = false;
    for (const deliver of this.#late) deliver();
    this.#late = [];
  }

  #mine(kind: 'my-edit' | 'my-react', place: number): void {
    const chat = this.phone.client.direct(BO);
    const own = this.open.rows.filter(
      (row) =>
        row.senderUserId === ANA &&
        row.body?.message !== undefined &&
        !this.#isDeleted(row.sequence),
    );
    const row = own[place % Math.max(1, own.length)];
    const timeline = chat.timeline();
    const shown = messages(timeline).find((each) => each.sequence === row?.sequence);
    if (shown === undefined) return;
    if (kind === 'my-react') chat.react(shown.key, '★', true);
    else chat.edit(shown.key, textContent(`my edit ${this.conversation.head}`));
  }

  #message(place: number): number | undefined {
    const all = [...this.open.messages.values()]
      .filter(({ content }) => content?.secured === undefined)
      .map(({ sequence }) => sequence);
    return all.length === 0 ? undefined : all[all.length - 1 - (place % all.length)];
  }

  #isDeleted(sequence: number): boolean {
    return this.conversation.messages.get(sequence)?.deleted === true;
  }

  #isMine(sequence: number): boolean {
    return this.conversation.rows[sequence - 1]?.senderUserId === ANA;
  }
}

describe('convergence', () => {
  it("any history with any faults converges to the server's state, with each sent message appearing once (S1, S2, S4-S8)", async () => {
    await fc.assert(
      fc.property(
        fc.array(step, { minLength: 5, maxLength: 60 }),
        fc.nat(140),
        fc.constantFrom(undefined, 2_000, 20_000),
        fc.record({
          pageMessagesMax: fc.constantFrom(Number.POSITIVE_INFINITY, 9),
          ahead: fc.constantFrom<Reordering>('none', 'replies', 'pushes'),
          isSealed: fc.boolean(),
          hasThreads: fc.boolean(),
        }),
        async (steps, past, cacheBytesMax, { pageMessagesMax, ahead, isSealed, hasThreads }) => {
          const run = new Simulation(cacheBytesMax, ahead, isSealed);
          run.fixture.server.pageMessagesMax = pageMessagesMax;
          run.hasThreads = hasThreads && !isSealed;
          // With a small cache, write enough messages to fill many more pages than the cache can hold.
          const count = cacheBytesMax === undefined ? past : past * 8;
          for (let i = 0; i < count; i++) {
            run.theirs({ message: textContent(`past ${i}`) });
            if (i % 5 === 0) run.reply(2);
          }
          run.fixture.server.postMessage(run.fixture.server.direct(ANA, CY), CY, 'another talk');
          await run.start();
          await run.phone.host.advance(200);
          for (const each of steps) await run.do(each);
          await run.heal();
          await run.check();
          assert.equal(
            run.phone.client.unread.get().messages,
            1 + (run.conversation.getResource(ANA).me?.unreadCount ?? 0),
          );
          await run.phone.client.stop();
          // Frames that are still in flight are discarded.
          await run.phone.host.advance(BEHIND_MS);
          assert.equal(run.phone.host.timerCount, 0);
        },
      ),
      { numRuns: Number(process.env['SDK_RUNS'] ?? 120) },
    );
  });
});
