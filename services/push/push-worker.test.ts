import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw, encodeId, encodeUuid, newRawId } from '../../core/ids.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { ParleyError } from '../../core/errors.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  JournalAnswerSchema,
  NoticesAnswerSchema,
  type Notice,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { PushResult, PushMessage, PushTarget } from './contract.ts';
import { PushWorker } from './push-worker.ts';
import { Sender } from './sender.ts';
import { MemoryLedger } from './testing/memory-ledger.ts';
import { MemoryUnreadStore } from './testing/memory-unread-store.ts';
import { testUnreadStore } from './testing/unread-store-contract.ts';
import { WAITS_MAX } from './waits.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';
import { listStalls } from '../../platform/jobs/job.ts';

const ANSWER_MS = 50;
const MENTION = { text: { body: '@channel', entities: [{ type: 'mention_all', length: 8 }] } };
/** A row that is not a message. */
const REACTION = {};
const notices = getCodec(NoticesAnswerSchema);
const rejectUnexpected = (): Promise<never> =>
  Promise.reject(new Error('this test asks for nothing here'));

/** A user with a phone, and their direct conversation with Ann. */
interface Reader {
  readonly conversation: Uint8Array;
  readonly user: Uint8Array;
  readonly device: string;
  readonly writtenMs: number[];
  readThrough: number;
  notify?: string;
  deleted?: number[];
  historyFrom?: number;
  hidden?: number[];
  /** When the user was last active on a connected laptop. */
  laptopUsedMs?: number;
  hasLeft?: boolean;
  /** The read marker in the thread of message 1, which the user then follows. */
  threadRead?: number;
  /** The number of other connected members, who have no push device. */
  bystanders?: number;
  /** Other members, who have the same markers. */
  members?: readonly Uint8Array[];
  /** The content of messages that are not plain text, by sequence. */
  special?: Record<number, object>;
}

/** Users, their phones, and a single shared push service that a test can make unavailable. */
class Fixture {
  readonly time = new VirtualTime();
  readonly ledger = new MemoryLedger(this.time);
  readonly unread = new MemoryUnreadStore(this.time);
  readonly readers: readonly Reader[];
  readonly got = new Map<string, PushMessage[]>();
  isAway = false;
  /** The push service accepts these devices' notifications, but never responds. */
  readonly unanswered = new Set<string>();
  /** The shard of all conversations, the shards that the workers hold, and the journal position. */
  shard = 0;
  held = [0];
  position = 0;
  epoch = 1;
  /** How long the next requests take to reach the push service. */
  delaysMs: number[] = [];
  /** The number of queries for a single message that fail. */
  failingQueries = 0;
  singleQueries = 0;
  requestCount = 0;
  /** The number of notifications that the service has accepted since it recovered. */
  taken = 0;
  isStorm = false;
  #inFlight = 0;
  readonly #ann = newRawId(this.time.nowMs());
  #workers: readonly PushWorker[];
  #randomState = 0;

  constructor(size: number, options: { readonly workers: number; readonly hasCanary: boolean }) {
    this.readers = Array.from({ length: size }, () => this.#move());
    const canary = options.hasCanary ? (this.readers[0]?.device ?? '') : '';
    this.#workers = Array.from({ length: options.workers }, () => this.#hire(canary));
  }

  get deferredSince(): number | undefined {
    return this.#workers[0]?.getDeferredSince(this.shard);
  }

  replaceWorker(): void {
    this.#workers = [this.#hire('')];
  }

  /** Runs the worker from a position that the journal no longer has. */
  async followTrimmedJournal(): Promise<void> {
    this.#workers[0]?.start();
    await this.time.advance(1_000);
    await this.#workers[0]?.stop();
  }

  async wait(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) await this.pass(1_000);
  }

  /** Describes each of the reader's notifications as its kind, sequence number and badge. */
  list({ device }: Reader): readonly string[] {
    return (this.got.get(device) ?? []).map(
      ({ kind, data, badge }) => `${kind} ${data['sequence']} ${badge}`,
    );
  }

  addPhone(user: Uint8Array): string {
    const device = encodeUuid(newRawId(this.time.nowMs()));
    const target = { device, provider: 'fcm', token: device, preview: 'full' } as const;
    this.ledger.register(encodeUuid(user), target);
    return device;
  }

  write(reader: Reader): void {
    reader.writtenMs.push(this.time.nowMs());
  }

  /** Notifies the workers of these conversations, lets them poll for due work, and advances time. */
  async pass(ms: number, changed: readonly Reader[] = [], firstRow?: number): Promise<void> {
    const conversations = changed.map(({ conversation }) => conversation);
    const firstRows = changed.map(({ writtenMs }) => firstRow ?? writtenMs.length);
    const { shard, epoch, held } = this;
    const since = this.position++;
    for (const worker of this.#workers) {
      worker.onAcquire(held);
      if (changed.length > 0 || worker.getDeferredSince(shard) !== undefined)
        await worker.process([{ shard, epoch, since, conversations, firstRows }]);
      worker.expectDue();
      await worker.onRoundEnd(true, this.time.nowMs());
    }
    await this.time.advance(ms);
  }

  #move(): Reader {
    const user = newRawId(this.time.nowMs());
    const device = this.addPhone(user);
    const conversation = directConversationRaw(this.#ann, user);
    return { conversation, user, device, writtenMs: [], readThrough: 0 };
  }

  #hire(canary: string): PushWorker {
    const { time, ledger } = this;
    const random = {
      bytes: (count: number): Uint8Array => new Uint8Array(count),
      unit: (): number => (this.#randomState = (this.#randomState + 0.618) % 1),
    };
    const provider = {
      getFailureDomain: (): string => '',
      send: (target: PushTarget, message: PushMessage) => this.#serve(target, message),
      stop: (): Promise<void> => Promise.resolve(),
    };
    return new PushWorker({
      ids: { resolveUsers: () => assert.fail(), findConversation: () => assert.fail() },
      journal: {
        readChanges: async (_shard, after) =>
          getCodec(JournalAnswerSchema).fromJson({ epoch: 1, through: 9, trimmed: after < 9 }),
        stored: rejectUnexpected,
      },
      positions: {
        prepare: () => Promise.resolve(),
        acquire: async () => [
          { shard: 0, epoch: 1, position: 0, walked: undefined, isWhole: true },
        ],
        save: rejectUnexpected,
        release: rejectUnexpected,
      },
      conversations: this.#conversations(),
      tables: ledger,
      unread: this.unread,
      hasTrace: true,
      people: {
        getNames: () => Promise.resolve(new Map()),
        areBlocked: () => Promise.resolve([]),
      },
      live: {
        getDevices: async () =>
          new Map(
            this.readers.flatMap(({ user, laptopUsedMs: usedMs }) =>
              usedMs === undefined
                ? []
                : [[encodeUuid(user), [{ device: 'laptop', heardMs: usedMs, usedMs }]]],
            ),
          ),
      },
      sender: new Sender({ providers: { fcm: provider }, clock: time, random }),
      keyWrap: { wrap: (bytes) => bytes, unwrap: (bytes) => bytes },
      canary,
      whenDue: (fire) => time.every(1_000, fire),
      clock: time,
      timers: time,
      random,
      log: NOOP_LOGGER,
    });
  }

  async #serve({ device }: PushTarget, message: PushMessage): Promise<PushResult> {
    this.requestCount++;
    this.#inFlight++;
    if (!this.isAway && this.#inFlight > this.taken + 1) this.isStorm = true;
    await new Promise<void>((done) => this.time.after(this.delaysMs.shift() ?? ANSWER_MS, done));
    this.#inFlight--;
    if (this.isAway) return { is: 'later', failure: 'outage', text: '503' };
    this.taken++;
    this.got.set(device, [...(this.got.get(device) ?? []), message]);
    if (this.unanswered.has(device)) await new Promise(() => undefined);
    return { is: 'taken', text: '201' };
  }

  #conversations(): Conversations {
    const found = new Map(this.readers.map((one) => [encodeUuid(one.conversation), one]));
    return {
      getShard: () => this.shard,
      getConversation: () => assert.fail(),
      getRow: async () => undefined,
      listConversations: () => Promise.resolve([]),
      queryNotices: (_shard, questions) => {
        if (questions[0]?.through) this.singleQueries++;
        if (questions[0]?.through && this.failingQueries-- > 0) return rejectUnexpected();
        const answer = questions.flatMap(({ conversation, after, through }) => {
          const reader = found.get(encodeUuid(conversation));
          return reader === undefined ? [] : [this.#buildNotice(reader, after, through)];
        });
        return Promise.resolve({
          ...notices.fromJson({
            answered: questions.length,
            index: this.position,
            epoch: this.epoch,
          }),
          notices: answer,
        });
      },
    };
  }

  #buildNotice(reader: Reader, after: number, head = reader.writtenMs.length): Plain<Notice> {
    const senderUserId = encodeId('usr', this.#ann);
    const { conversation, user, writtenMs, readThrough, notify = 'all', historyFrom = 1 } = reader;
    const first = Math.max(after, head - 64);
    const messages = writtenMs.slice(first, head).map((timeMs, i) => {
      const sequence = first + i + 1;
      const message = reader.special?.[sequence] ?? { text: { body: `number ${sequence}` } };
      return { sequence, timeMs, senderUserId, content: { message } };
    });
    const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
    const mentionCount = Object.entries(reader.special ?? {}).filter(
      ([sequence, one]) =>
        one === MENTION && Number(sequence) > readThrough && Number(sequence) <= head,
    ).length;
    const counts = { unreadCount: Math.max(0, head - readThrough), mentionCount };
    const hasRoute = reader.laptopUsedMs !== undefined;
    const users = Array.from({ length: reader.bystanders ?? 0 }, () => newRawId(this.time.nowMs()));
    if (!reader.hasLeft) users.push(user, ...(reader.members ?? []));
    const notice = {
      conversation: base64(conversation),
      kind: 'direct',
      head,
      deleted: reader.deleted ?? [],
      messages: messages.filter(({ content }) => content.message !== REACTION).slice(-16),
      members: users.map((id) => ({
        user: base64(id),
        readThrough,
        notify,
        historyFrom,
        hasRoute,
        hidden: reader.hidden ?? [],
        mayHaveReadThread: reader.threadRead !== undefined,
        ...counts,
      })),
      threads:
        reader.threadRead === undefined
          ? []
          : [
              {
                threadRoot: 1,
                followers: [{ user: base64(user), readThrough: reader.threadRead }],
              },
            ],
      whole: reader.hasLeft === true,
    };
    const [read] = notices.fromJson({ notices: [notice] }).notices;
    assert.ok(read !== undefined);
    return read;
  }
}

describe('the push notification worker', () => {
  it('R082: loses nothing during a one-hour push service outage, and causes no burst afterwards', async () => {
    const town = new Fixture(100, { workers: 1, hasCanary: false });
    town.isAway = true;
    for (let minute = 0; minute < 60; minute++) {
      const written = minute % 15 === 0 ? town.readers.slice(minute) : [];
      for (const reader of written) town.write(reader);
      // Some users read everything on another device.
      if (minute === 50) for (const one of town.readers.slice(0, 20)) one.readThrough = 99;
      await town.pass(20_000, written);
      for (let i = 0; i < 2; i++) await town.pass(20_000);
    }
    assert.equal(town.got.size, 0);
    assert.ok(town.requestCount < 200, `${town.requestCount} requests to a service that is away`);

    town.isAway = false;
    town.taken = 0;
    const isOver = (): boolean =>
      [...town.ledger.lines.values()].every(({ dueMs }) => dueMs === undefined);
    for (let second = 0; !isOver(); second++) {
      assert.ok(second < 15 * 60, 'somebody is never told');
      await town.pass(1000);
    }
    assert.ok(!town.isStorm, 'one comes first, and then so many more as were taken');
    for (const [i, { device, writtenMs }] of town.readers.entries()) {
      const notified = (town.got.get(device) ?? []).map(({ data }) => data['sequence']);
      assert.deepEqual(notified, i < 20 ? [] : [writtenMs.length], `reader ${i}`);
    }
  });

  it("counts only the conversation's unread messages that notify", async () => {
    const fixture = new Fixture(2, { workers: 1, hasCanary: false });
    for (const [i, reader] of fixture.readers.entries()) {
      const notify = i === 0 ? 'all' : 'mentions';
      Object.assign(reader, { notify, readThrough: 1, special: { 3: MENTION, 4: MENTION } });
      for (let sequence = 1; sequence <= 4; sequence++) fixture.write(reader);
    }
    await fixture.pass(1_000, fixture.readers);
    assert.deepEqual(
      fixture.readers.map(({ device }) => fixture.got.get(device)?.at(-1)?.count),
      [3, 2],
    );
  });

  it('sends a delayed mention after many messages that do not notify', async () => {
    const fixture = new Fixture(1, { workers: 1, hasCanary: false });
    const reader = fixture.readers[0] ?? assert.fail();
    Object.assign(reader, { notify: 'mentions', special: { 1: MENTION } });
    fixture.isAway = true;
    for (let i = 0; i < 20; i++) {
      fixture.write(reader);
      await fixture.pass(100, [reader]);
    }
    fixture.isAway = false;
    for (let i = 0; i < 30; i++) await fixture.pass(5_000);
    assert.deepEqual(
      fixture.got.get(reader.device)?.map(({ data }) => data['sequence']),
      [1],
    );
  });

  it('does not send a thread reply to a member whose history starts after it', async () => {
    const fixture = new Fixture(2, { workers: 1, hasCanary: false });
    for (const [i, reader] of fixture.readers.entries()) {
      const entities = [{ type: 'mention', length: 3, userId: encodeId('usr', reader.user) }];
      const special = { 2: { text: { body: '@Bo', entities }, threadRoot: 1 } };
      Object.assign(reader, { special, readThrough: 1, historyFrom: 2 + i });
      fixture.write(reader);
      fixture.write(reader);
    }
    await fixture.pass(1_000, fixture.readers);
    assert.deepEqual([...fixture.got.keys()], [fixture.readers[0]?.device]);
  });

  it('sends a message that was committed just after the journal reported only a marker', async () => {
    const fixture = new Fixture(1, { workers: 1, hasCanary: false });
    fixture.write(fixture.readers[0] ?? assert.fail());
    await fixture.pass(1_000, fixture.readers, 0);
    await fixture.pass(1_000, fixture.readers);
    assert.equal(fixture.got.size, 1);
  });

  it('does not let a newer badge overtake a slow request', async () => {
    const [fixture, reader] = await sendOne();
    fixture.delaysMs = [1_500];
    for (let i = 0; i < 2; i++) {
      fixture.write(reader);
      await fixture.pass(1_000, [reader]);
    }
    assert.deepEqual(fixture.list(reader), ['message 1 1', 'message 2 2', 'message 3 3']);
  });

  it('retracts a thread reply although the first checks of its thread fail', async () => {
    const special = { 2: { text: { body: 'reply' }, threadRoot: 1 } };
    const [fixture, reader] = await sendOne({ readThrough: 1, threadRead: 0, special });
    fixture.write(reader);
    await fixture.pass(1_000, [reader]);
    [reader.threadRead, fixture.failingQueries] = [2, 2];
    await fixture.pass(1_000, [reader], 0);
    await fixture.wait(3);
    assert.deepEqual(
      fixture.got.get(reader.device)?.map(({ kind }) => kind),
      ['message', 'read'],
    );
  });

  it('retracts a thread reply although its check fails during the retry of a later message', async () => {
    const special = { 2: { text: { body: 'reply' }, threadRoot: 1 } };
    const [fixture, reader] = await sendOne({ readThrough: 1, threadRead: 0, special });
    fixture.write(reader);
    await fixture.pass(1_000, [reader]);
    [fixture.isAway, fixture.delaysMs] = [true, [1_500]];
    fixture.write(reader);
    await fixture.pass(1_000, [reader]);
    await fixture.pass(1_000, [Object.assign(reader, { threadRead: 2, notify: 'none' })], 0);
    [fixture.isAway, fixture.failingQueries] = [false, 1];
    for (let i = 0; i < 10; i++) await fixture.pass(5_000).catch(() => undefined);
    assert.deepEqual(fixture.list(reader), ['message 2 1', 'read 3 0']);
  });

  for (const lines of [16, 64, 17_000])
    for (const isTakeover of [false, true])
      it(`sends a mention that has ${lines} lines on each side${isTakeover ? ', after a takeover' : ''}`, async () => {
        const [fixture, reader] = await sendOne({
          notify: 'mentions',
          special: { [lines + 2]: MENTION },
        });
        for (let i = 0; i <= 2 * lines; i++) fixture.write(reader);
        if (isTakeover) fixture.replaceWorker();
        await fixture.pass(1_000, [reader], 2);
        await fixture.wait(Math.floor(lines / 1_000));
        assert.deepEqual(fixture.list(reader), [`message ${lines + 2} 1`]);
      });

  for (const isRead of [false, true])
    it(`serves others during a backlog${isRead ? ' that is read meanwhile' : ''}, and resumes after a failed query`, async () => {
      const fixture = new Fixture(2, { workers: 1, hasCanary: false });
      const [busy = assert.fail(), other = assert.fail()] = fixture.readers;
      Object.assign(busy, { notify: 'mentions', special: { 5: MENTION } });
      for (let i = 0; i < 3_000; i++) fixture.write(busy);
      for (const failingQueries of [0, 1]) {
        fixture.failingQueries = failingQueries;
        fixture.write(other);
        await fixture.pass(1_000, fixture.readers, 1);
        assert.deepEqual(
          [fixture.list(other).length, fixture.deferredSince],
          [failingQueries + 1, 0],
        );
      }
      if (isRead) busy.readThrough = 5;
      fixture.singleQueries = 0;
      await fixture.wait(1);
      assert.deepEqual(
        [fixture.list(busy), fixture.deferredSince, fixture.singleQueries],
        [isRead ? [] : ['message 5 1'], undefined, 4],
      );
    });

  for (const access of [{ hidden: [1] }, { historyFrom: 2 }])
    it(`retracts a mention in an inaccessible thread once the timeline is read (${JSON.stringify(access)})`, async () => {
      const [fixture, reader] = await sendOne({ ...access, readThrough: 1 });
      const entities = [{ type: 'mention', length: 3, userId: encodeId('usr', reader.user) }];
      reader.special = { 2: { text: { body: '@Bo', entities }, threadRoot: 1 } };
      fixture.write(reader);
      for (const readThrough of [1, 2])
        await fixture.pass(1_000, [Object.assign(reader, { readThrough })]);
      assert.deepEqual(fixture.list(reader), ['message 2 1', 'read 2 0']);
    });

  for (const [notify, expected] of [
    ['mentions', ['message 2', 'read 2 quiet']],
    ['all', ['message 3', 'message 2 quiet', 'read 2 quiet']],
  ] as const)
    it(`announces a reply until its thread is read, at the level ${notify}`, async () => {
      const special = { 2: { text: { body: 'reply' }, threadRoot: 1 } };
      const [fixture, reader] = await sendOne({ notify, readThrough: 1, threadRead: 0, special });
      const list = () =>
        fixture.got
          .get(reader.device)
          ?.map(
            ({ kind, data, isQuiet }) => `${kind} ${data['sequence']}${isQuiet ? ' quiet' : ''}`,
          );
      for (let i = 0; i < 2; i++) fixture.write(reader);
      for (const readThrough of [1, 3])
        await fixture.pass(1_000, [Object.assign(reader, { readThrough })]);
      assert.deepEqual(list(), expected.slice(0, -1));
      assert.equal(fixture.got.get(reader.device)?.at(-1)?.extraCount, 1);
      await fixture.pass(1_000, [Object.assign(reader, { threadRead: 2 })]);
      assert.deepEqual([list(), fixture.unread.states.size], [expected, 0]);
    });

  for (const change of [{ hasLeft: true }, { hidden: [1] }, { historyFrom: 2 }])
    it(`retracts a message that is no longer readable (${JSON.stringify(change)})`, async () => {
      const [fixture, reader] = await sendOne();
      await fixture.pass(1_000, [Object.assign(reader, change)]);
      assert.equal(fixture.got.get(reader.device)?.at(-1)?.kind, 'read');
    });

  it('retracts a deleted message that the notice of a long range does not report', async () => {
    const [fixture, reader] = await sendOne({ notify: 'mentions', special: { 1: MENTION } });
    for (let i = 0; i < 65; i++) fixture.write(reader);
    await fixture.pass(1_000, [Object.assign(reader, { special: { 1: REACTION } })]);
    assert.deepEqual(fixture.list(reader), ['message 1 1', 'read 1 0']);
  });

  it('retracts nothing until the newest notified message is read', async () => {
    const [fixture, reader] = await sendOne();
    fixture.write(reader);
    for (const readThrough of [0, 1, 2])
      await fixture.pass(1_000, [Object.assign(reader, { readThrough })]);
    assert.deepEqual(fixture.list(reader), ['message 1 1', 'message 2 2', 'read 2 0']);
  });

  it('retracts a read message if the notification that would replace it fails', async () => {
    const [fixture, reader] = await sendOne();
    [fixture.isAway, fixture.delaysMs] = [true, [1_500]];
    fixture.write(reader);
    for (const readThrough of [0, 1, 2])
      await fixture.pass(1_000, [Object.assign(reader, { readThrough })]);
    fixture.isAway = false;
    await fixture.wait(30);
    assert.deepEqual(fixture.list(reader), ['message 1 1', 'read 2 0']);
  });

  for (const change of [{ readThrough: 2 }, { notify: 'none' }])
    it(`retracts a deleted message whose failed replacement is dropped (${JSON.stringify(change)})`, async () => {
      const [fixture, reader] = await sendOne();
      [fixture.isAway, fixture.delaysMs] = [true, [1_500]];
      fixture.write(reader);
      await fixture.pass(1_000, [Object.assign(reader, { deleted: [1] })]);
      await fixture.pass(1_000, [reader]);
      fixture.isAway = false;
      await fixture.pass(1_000, [Object.assign(reader, change)]);
      await fixture.wait(30);
      assert.deepEqual(fixture.list(reader), ['message 1 1', 'read 2 0']);
    });

  for (const isBurst of [true, false])
    for (const change of [
      { deleted: [6], hidden: [2, 3, 4, 5], special: { 1: MENTION, 6: REACTION } },
      { hidden: [2, 3, 4, 5, 6] },
      { notify: 'mentions' },
    ])
      it(`sends a superseded mention if its replacement is dropped (${Object.keys(change)[0]}${isBurst ? ', in a burst' : ''})`, async () => {
        const fixture = new Fixture(1, { workers: 1, hasCanary: false });
        const reader = Object.assign(fixture.readers[0] as Reader, { special: { 1: MENTION } });
        fixture.isAway = true;
        for (let sequence = 1; sequence <= 6; sequence++) {
          fixture.write(reader);
          if (!isBurst || sequence === 6)
            await fixture.pass(1_000, [reader], isBurst ? 1 : sequence);
        }
        await fixture.wait(20);
        await fixture.pass(1_000, [Object.assign(reader, change)]);
        fixture.isAway = false;
        await fixture.wait(120);
        const messages = fixture.got.get(reader.device)?.filter(({ kind }) => kind === 'message');
        assert.deepEqual(
          messages?.map(({ data }) => data['sequence']),
          [1],
        );
      });

  it('sends a superseded reply with sound if the timeline is read before any push arrives', async () => {
    const special = { 2: { text: { body: 'reply' }, threadRoot: 1 } };
    const [fixture, reader] = await sendOne({ readThrough: 1, threadRead: 0, special });
    fixture.isAway = true;
    for (let i = 0; i < 6; i++) fixture.write(reader);
    await fixture.pass(1_000, [reader], 2);
    await fixture.pass(1_000, [Object.assign(reader, { readThrough: 7 })]);
    fixture.isAway = false;
    await fixture.wait(60);
    const audible = fixture.got.get(reader.device)?.filter(({ isQuiet }) => !isQuiet);
    assert.deepEqual(
      audible?.map(({ data }) => data['sequence']),
      [2],
    );
  });

  it('records each outcome once while the in-flight list cannot be saved', async () => {
    const fixture = new Fixture(1, { workers: 1, hasCanary: true });
    const { unread, ledger, readers, time } = fixture;
    fixture.write(readers[0] ?? assert.fail());
    await fixture.pass(0, readers);
    const save = unread.saveInFlight.bind(unread);
    unread.saveInFlight = rejectUnexpected;
    await time.advance(10_000);
    unread.saveInFlight = save;
    await time.advance(60_000);
    const tries = [...ledger.lines.values()].map((line) => line.tries);
    assert.deepEqual([tries, ledger.traced.length], [[1], 1]);
    await unread.recoverInFlight(rejectUnexpected);
  });

  it('checks a displayed message once for all members of a group', async () => {
    const members = Array.from({ length: 50 }, () => newRawId(0));
    const [fixture, reader] = await sendOne({ members, threadRead: 0 });
    for (const user of members) fixture.addPhone(user);
    for (let i = 0; i < 2; i++) {
      fixture.singleQueries = 0;
      fixture.write(reader);
      await fixture.pass(1_000, [reader]);
    }
    assert.deepEqual([fixture.got.size, fixture.singleQueries], [51, 1]);
  });

  it('sends the canary one notification per minute, regardless of the number of workers', async () => {
    const town = new Fixture(2, { workers: 3, hasCanary: true });
    for (let second = 0; second < 600; second += 5) await town.pass(5000);
    const [canary, other] = town.readers;
    const kinds = town.got.get(canary?.device ?? '')?.map(({ kind }) => kind) ?? [];
    assert.ok(kinds.length === 10 || kinds.length === 11, `${kinds.length} in ten minutes`);
    assert.deepEqual([...new Set(kinds)], ['test']);
    assert.equal(town.got.get(other?.device ?? ''), undefined);
  });

  it('sends the deliveries that are claimed together with a damaged notice', async () => {
    const fixture = new Fixture(1, { workers: 1, hasCanary: true });
    const claim = fixture.ledger.claim.bind(fixture.ledger);
    const damaged = { kind: 'notice', sequence: 0, sealed: Uint8Array.of(0) } as const;
    fixture.ledger.claim = async (...args) =>
      (await claim(...args)).flatMap((one) => [{ ...one, ...damaged }, one]);
    await fixture.pass(1_000);
    assert.equal(fixture.got.size, 1);
  });

  it('reports results that cannot be stored, until they are stored', async () => {
    const fixture = new Fixture(1, { workers: 1, hasCanary: true });
    const settle = fixture.ledger.settle.bind(fixture.ledger);
    fixture.ledger.settle = () =>
      Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'disk full'));
    await fixture.pass(1_000);
    assert.equal(listStalls(0).get('sending push notifications'), 'disk full');
    fixture.ledger.settle = settle;
    await fixture.pass(5_000);
    assert.equal(listStalls(0).get('sending push notifications'), undefined);
  });
});

/** Returns a fixture whose reader has received one message. */
async function sendOne(fields: Partial<Reader> = {}): Promise<[Fixture, Reader]> {
  const fixture = new Fixture(1, { workers: 1, hasCanary: false });
  const reader = Object.assign(fixture.readers[0] ?? assert.fail(), fields);
  fixture.write(reader);
  await fixture.pass(1_000, [reader]);
  return [fixture, reader];
}

describe('a push for a connected member', () => {
  const idle = { laptopUsedMs: -Infinity };

  it('causes no write and no device lookup if the message is read in time', async () => {
    const [fixture, reader] = await sendOne(idle);
    fixture.ledger.people = async (users) => (users.length === 0 ? new Map() : assert.fail());
    await fixture.pass(1_000, [reader], 0);
    assert.equal(fixture.deferredSince, 0);
    reader.readThrough = 1;
    await fixture.pass(1_000, [reader], 0);
    assert.equal(fixture.deferredSince, undefined);
    await fixture.wait(10);
    const { unread, ledger, got } = fixture;
    assert.deepEqual(
      [unread.writeCount, ledger.lines.size, ledger.traced.length, got.size],
      [0, 0, 0, 0],
    );
  });

  it('waits five seconds, unless the message is a mention', async () => {
    const [fixture, reader] = await sendOne(idle);
    await fixture.wait(3);
    assert.deepEqual(fixture.list(reader), []);
    await fixture.wait(2);
    assert.deepEqual([fixture.list(reader), fixture.deferredSince], [['message 1 1'], undefined]);
    const [other, mentioned] = await sendOne({ ...idle, special: { 1: MENTION } });
    assert.deepEqual(other.list(mentioned), ['message 1 1']);
  });

  it('is dropped if the journal has yet to report the read marker', async () => {
    const [fixture, reader] = await sendOne(idle);
    reader.readThrough = 1;
    await fixture.wait(10);
    assert.deepEqual([fixture.list(reader), fixture.deferredSince], [[], undefined]);
  });

  it('moves to the queue if the laptop stays in use', async () => {
    const [fixture, reader] = await sendOne(idle);
    for (const rows of [0, 1]) {
      for (let i = 0; i < 30; i++) {
        reader.laptopUsedMs = fixture.time.nowMs();
        await fixture.pass(1_000);
      }
      assert.deepEqual(
        [fixture.ledger.lines.size, fixture.deferredSince],
        [rows, rows ? undefined : 0],
      );
    }
    await fixture.wait(35);
    assert.deepEqual(fixture.list(reader), ['message 1 1']);
  });

  it('is decided at once if too many messages wait', async () => {
    const fixture = new Fixture(1, { workers: 1, hasCanary: false });
    const reader = Object.assign(fixture.readers[0] ?? assert.fail(), {
      ...idle,
      bystanders: WAITS_MAX / 16,
    });
    await fixture.unread.finishRecount([encodeUuid(reader.user)], 1);
    for (let i = 0; i < 16; i++) fixture.write(reader);
    await fixture.pass(1_000, [reader], 1);
    assert.deepEqual(fixture.list(reader), ['message 16 16']);
  });

  for (const [name, later] of Object.entries({ reactions: REACTION, 'other messages': undefined }))
    it(`survives a takeover after many ${name}`, async () => {
      const special: Record<number, object> = { 2: { text: { body: 'reply' }, threadRoot: 1 } };
      const [fixture, reader] = await sendOne({
        ...idle,
        notify: 'mentions',
        threadRead: 0,
        special,
      });
      fixture.write(reader);
      await fixture.pass(1_000, [reader]);
      assert.deepEqual(fixture.list(reader), []);
      for (let sequence = 3; sequence < 200; sequence++) {
        fixture.write(reader);
        if (later) special[sequence] = later;
      }
      for (let takeover = 0; takeover < 2; takeover++) {
        fixture.replaceWorker();
        await fixture.pass(1_000, [reader], 1);
        await fixture.wait(10);
        assert.deepEqual(fixture.list(reader), ['message 2 0']);
      }
    });

  for (const when of ['at once', 'later'])
    it(`is sent once after a split, if the worker acquires the new shard ${when}`, async () => {
      const [fixture, reader] = await sendOne(idle);
      fixture.shard = 1;
      if (when === 'later') await fixture.wait(10);
      assert.deepEqual(fixture.list(reader), []);
      fixture.held = [0, 1];
      await fixture.pass(1_000, [reader]);
      await fixture.wait(10);
      assert.deepEqual(fixture.list(reader), ['message 1 1']);
    });
});

describe('the unread state', () => {
  describe('in memory', () => {
    const store = new MemoryUnreadStore(new VirtualTime());
    testUnreadStore(() => store);
  });

  it('is deleted when the member reads or leaves', async () => {
    for (const change of [{ readThrough: 1 }, { hasLeft: true }]) {
      const [fixture, reader] = await sendOne();
      assert.equal(fixture.unread.states.size, 1);
      await fixture.pass(1_000, [Object.assign(reader, change)]);
      assert.equal(fixture.unread.states.size, 0);
    }
  });

  it('lets a new worker repeat only what was unanswered, including a retraction', async () => {
    const fixture = new Fixture(3, { workers: 1, hasCanary: false });
    const [answered = assert.fail(), open = assert.fail(), reading = assert.fail()] =
      fixture.readers;
    fixture.write(reading);
    await fixture.pass(1_000, [reading]);
    reading.readThrough = 1;
    for (const reader of [answered, open]) fixture.write(reader);
    fixture.unanswered.add(open.device).add(reading.device);
    await fixture.pass(1_000, fixture.readers);
    // The dead worker's timer must not store anything.
    const add = fixture.ledger.add.bind(fixture.ledger);
    let release = (): void => undefined;
    fixture.ledger.add = () => new Promise((done) => (release = () => done(new Set())));
    await fixture.time.advance(5_000);
    fixture.ledger.add = add;
    fixture.unanswered.clear();
    fixture.replaceWorker();
    await fixture.pass(1_000, fixture.readers);
    await fixture.wait(30);
    release();
    assert.deepEqual(
      fixture.readers.map((reader) => fixture.list(reader)),
      [['message 1 1'], ['message 1 1', 'message 1 1'], ['message 1 1', 'read 1 0', 'read 1 0']],
    );
  });

  it('loses no notification if its write commits and then fails', async () => {
    const [fixture, reader] = await sendOne();
    const save = fixture.unread.save.bind(fixture.unread);
    fixture.unread.save = (states) => save(states).then(rejectUnexpected);
    fixture.write(reader);
    await assert.rejects(fixture.pass(1_000, [reader]), /asks for nothing/);
    fixture.unread.save = save;
    await fixture.pass(1_000, [reader]);
    await fixture.wait(10);
    assert.deepEqual(fixture.list(reader), ['message 1 1', 'message 2 2']);
  });

  it('is corrected if a paused worker saves it after the message was read', async () => {
    const [fixture, reader] = await sendOne({ notify: 'none' });
    const save = fixture.unread.save.bind(fixture.unread);
    fixture.unread.save = async (states) => {
      fixture.unread.save = save;
      await fixture.time.advance(10_000);
      [reader.readThrough, fixture.held] = [2, []];
      await save(states);
    };
    fixture.write(reader);
    await fixture.pass(1_000, [reader]);
    await fixture.wait(1);
    assert.equal(fixture.unread.states.size, 0);
  });

  it('needs a recount after the journal was trimmed', async () => {
    const [fixture, reader] = await sendOne();
    const user = encodeUuid(reader.user);
    await fixture.followTrimmedJournal();
    assert.equal((await fixture.unread.loadUsers([user], 1)).get(user)?.isCounted, false);
  });

  it('does not suppress a sequence number that a new epoch reuses', async () => {
    const [fixture, reader] = await sendOne();
    fixture.epoch = 2;
    fixture.replaceWorker();
    await fixture.pass(1_000, [reader]);
    assert.deepEqual(fixture.list(reader), ['message 1 1', 'message 1 1']);
  });
});
