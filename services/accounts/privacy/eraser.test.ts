import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import {
  directConversationRaw,
  encodeId,
  encodeUuid,
  newRawId,
  type UserId,
} from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { ErasureRow, ErasureStore } from '../identity/erasure/erasure-store.ts';
import type { HoldRow } from '../identity/erasure/hold-store.ts';
import { Eraser } from './eraser.ts';
import { quarantinedError } from '../../../core/quarantine-error.ts';

const ANA = 'usr_ana' as UserId;
const CHATS = ['a', 'b', 'c'];
const HELD_CHAT = directConversationRaw(newRawId(1), newRawId(2));
const MINUTE = 60_000;

describe('erasing an account', () => {
  let time: VirtualTime;
  let row: ErasureRow;
  let held: HoldRow[];
  let done: string[];
  /** The conversation at which to simulate the server being killed. */
  let diesAt: string;
  let quarantined = '';
  /** The `deletedSinceMs` of the latest call for each conversation. */
  const countedSince = new Map<string, number | undefined>();
  let noted: string[];
  let isBusy: boolean;
  let minutesPerTable: readonly number[];
  let chatsOf: Record<string, readonly string[]>;

  const store: ErasureStore = {
    begin: async () => false,
    find: async () => row,
    restart: async () => false,
    markSpammer: async () => undefined,
    list: async () => [row],
    queue: {
      findDue: async (skipped) =>
        skipped.length === 0 && (row.dueMs ?? Infinity) <= time.nowMs() ? ANA : undefined,
      filterPending: async (keys) => keys,
      claim: async () => {
        if ((row.dueMs ?? Infinity) > time.nowMs()) return undefined;
        const save = async (next: ErasureRow, delayMs = 5 * MINUTE): Promise<void> => {
          row = { ...next, dueMs: time.nowMs() + delayMs };
        };
        await save(row);
        return { item: { row, save } };
      },
    },
    eraseAccount: async (_, options) => {
      done.push(options.keepsName ? 'account without name' : 'account');
      return [
        { what: 'profile and password', count: 1 },
        { what: 'devices', count: 2 },
      ];
    },
    findHeldNames: async () => [],
    eraseRemainder: async () => {
      done.push('rest');
    },
    purgeTraces: async (_, onProgress) => {
      done.push('traces');
      for (const minutes of minutesPerTable) {
        await new Promise<void>((resolve) => time.after(minutes * MINUTE, resolve));
        onProgress();
      }
      if (isBusy) throw new Error('a table is in use');
      row = { ...row, stage: 'done', dueMs: undefined };
      return [ANA];
    },
  };

  function newEraser(minutesPerChat = 0): Eraser {
    const eraser = new Eraser({
      whenDue: (fire) => time.every(1_000, fire),
      redactWebhooks: async () => undefined,
      deleteIfCreated: async (_, conversation) => done.push(`delete ${conversation}`) > 0,
      eraseReferences: async () => undefined,
      prepare: async () => undefined,
      store,
      holds: { listHolds: async () => held },
      chats: {
        list: async (userId) => chatsOf[userId] ?? [],
        leave: async (_, conversation, deletion, onProgress) => {
          countedSince.set(conversation, deletion?.deletedSinceMs);
          for (let minute = 0; minute < minutesPerChat; minute++) {
            await new Promise<void>((resolve) => time.after(MINUTE, resolve));
            onProgress();
          }
          // A killed process never responds.
          if (conversation === diesAt) return new Promise(() => undefined);
          if (conversation === quarantined) throw quarantinedError('conversation');
          done.push(conversation);
          return { messages: 10, isLeft: true };
        },
        deleteDirectory: async () => {
          done.push('list');
        },
      },
      audit: { enqueue: ({ act, about }) => noted.push(`${act} ${about}`) },
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
    });
    eraser.start();
    return eraser;
  }

  beforeEach(() => {
    time = new VirtualTime();
    const requestTimeMs = time.nowMs();
    const request = {
      userId: ANA,
      askedBy: 'self',
      askTimeMs: requestTimeMs,
      messages: true,
      parts: [],
      walked: '',
    };
    row = {
      ...request,
      stage: 'chats',
      dueMs: requestTimeMs,
      endTimeMs: requestTimeMs + 28 * MINUTE,
    };
    [held, done, noted, diesAt, isBusy] = [[], [], [], '', false];
    chatsOf = { [ANA]: CHATS };
    minutesPerTable = [];
  });

  it('counts the messages that a killed attempt deleted after its last saved count', async () => {
    diesAt = 'b';
    newEraser();
    await time.advance(2000);
    const savedMs = row.parts[0]?.timeMs ?? assert.fail();
    diesAt = '';
    newEraser();
    await time.advance(10 * MINUTE);
    assert.deepEqual([countedSince.get('a'), countedSince.get('b')], [row.askTimeMs, savedMs + 1]);
  });

  it('leaves the other conversations while one is quarantined, and finishes after its release', async () => {
    quarantined = 'a';
    newEraser();
    await time.advance(2000);
    const before = [...new Set(done)];
    quarantined = '';
    assert.deepEqual(before, ['b', 'c']);
    await time.advance(10 * MINUTE);
    assert.ok(done.includes('a') && done.includes('account'));
  });

  for (const [what, minutes, isReported] of [
    ['many slow tables', [4, 4, 4], false],
    ['a table that exceeds the limit of a step', [6, 6], true],
  ] as const)
    it(`finishes rewriting ${what}`, async () => {
      [row, minutesPerTable] = [{ ...row, stage: 'traces' }, minutes];
      const eraser = newEraser();
      await time.advance(11 * MINUTE);
      assert.equal(eraser.isFailing, isReported);
      await time.advance(2 * MINUTE);
      assert.equal(row.stage, 'done');
    });

  it('resumes deleting a spammer’s groups after a kill', async () => {
    row = { ...row, isSpammer: true };
    diesAt = 'b';
    newEraser();
    await time.advance(MINUTE);
    assert.deepEqual(done.splice(0), ['delete a', 'a', 'delete b']);
    diesAt = '';
    newEraser();
    await time.advance(6 * MINUTE);
    assert.deepEqual(done, ['delete b', 'b', 'delete c', 'c', 'account']);
  });

  it('resumes after the last conversation following a kill, on any server', async () => {
    diesAt = 'b';
    newEraser();
    await time.advance(MINUTE);
    assert.deepEqual(done, ['a']);
    diesAt = '';
    newEraser();
    await time.advance(MINUTE);
    assert.deepEqual(done, ['a'], 'the first one may still be at it');
    await time.advance(5 * MINUTE);
    assert.deepEqual(done, ['a', 'b', 'c', 'account']);
    assert.deepEqual(
      row.parts.map(({ what, count }) => [what, count]),
      [
        ['messages', 30],
        ['conversations left', 3],
        ['profile and password', 1],
        ['devices', 2],
      ],
    );
  });

  it('erases the name and traces at the end of the waiting period, and records that in the audit log', async () => {
    newEraser();
    await time.advance(MINUTE);
    assert.equal(row.stage, 'rest');
    done = [];
    await time.advance(26 * MINUTE);
    assert.deepEqual(done, []);
    await time.advance(3 * MINUTE);
    assert.deepEqual(done, [...CHATS, 'list', 'rest', 'traces']);
    assert.deepEqual(noted, [`account.erased ${ANA}`]);
  });

  it('does not repeatedly block users on table locks', async () => {
    row = { ...row, stage: 'traces' };
    isBusy = true;
    newEraser();
    await time.advance(9 * MINUTE);
    assert.deepEqual(done, ['traces']);
    isBusy = false;
    await time.advance(5 * MINUTE);
    assert.deepEqual([done.length, row.stage], [2, 'done']);
  });

  it('keeps the database records during a legal hold', async () => {
    held = [{ heldId: ANA, reason: '', addedBy: '', addTimeMs: 0 }];
    newEraser();
    await time.advance(10 * MINUTE);
    assert.deepEqual([done, row.stage], [CHATS, 'account']);
    held = [];
    await time.advance(2 * MINUTE);
    assert.deepEqual([done.at(-1), row.stage], ['account', 'rest']);
  });

  it('keeps the list of conversations for a hold that began after the account was erased', async () => {
    newEraser();
    await time.advance(MINUTE);
    assert.equal(row.stage, 'rest');
    done = [];
    held = [{ heldId: ANA, reason: '', addedBy: '', addTimeMs: 0 }];
    await time.advance(40 * MINUTE);
    assert.deepEqual([done, row.stage], [[], 'rest']);
    held = [];
    await time.advance(3 * MINUTE);
    assert.deepEqual(done, [...CHATS, 'list', 'rest', 'traces']);
  });

  for (const [what, heldId] of [
    ['a conversation', encodeId('cnv', HELD_CHAT)],
    ['another member', 'usr_bo'],
  ] as const) {
    it(`keeps only the name during a hold on ${what}`, async () => {
      chatsOf = { [ANA]: [encodeUuid(HELD_CHAT)], usr_bo: [encodeUuid(HELD_CHAT)] };
      held = [{ heldId, reason: '', addedBy: '', addTimeMs: 0 }];
      newEraser();
      await time.advance(10 * MINUTE);
      assert.deepEqual([done.slice(1), row.stage], [['account without name'], 'account']);
      held = [];
      await time.advance(2 * MINUTE);
      assert.deepEqual([done.slice(2), row.stage], [['account'], 'rest']);
      assert.equal(row.parts.at(-1)?.what, 'name, after a legal hold');
    });

    it(`erases the name of a user who is not affected by a hold on ${what}`, async () => {
      chatsOf['usr_bo'] = [encodeUuid(HELD_CHAT)];
      held = [{ heldId, reason: '', addedBy: '', addTimeMs: 0 }];
      newEraser();
      await time.advance(MINUTE);
      assert.deepEqual([done.at(-1), row.stage], ['account', 'rest']);
    });
  }

  it('does not abandon a large conversation while it makes progress', async () => {
    newEraser(8);
    await time.advance(25 * MINUTE);
    assert.deepEqual(done, [...CHATS, 'account']);
  });
});
