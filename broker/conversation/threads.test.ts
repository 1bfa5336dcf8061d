import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY, hex } from '../../core/bytes.ts';
import {
  COMMAND_KIND,
  SEND_FLAG,
  SEND_OFFSET,
  type GroupSettings,
} from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { FEATURE_LEVEL } from './features.ts';
import { decodeOverlay, encodeOverlay } from './overlay.ts';
import {
  assertRejected,
  assertReplayed,
  buildSendCommand,
  getSequence,
  Shard,
  testId,
  type SendOptions,
} from './test-kit.ts';
import { INDEXED_THREADS_MAX, listFollowedThreads } from './thread-index.ts';
import { encodeThread, getFollowerState, THREAD_REPLIES_MAX } from './thread-state.ts';

const [ANA, BO, CEM] = [testId(1), testId(2), testId(3)];
const ROOT = 2;

/** Creates a group of Ana and Bo with one message from Ana. By default, `build` returns Bo's reply to it. */
function createFixture(
  settings: Partial<GroupSettings> = {},
  featureLevel: number = FEATURE_LEVEL.hardening,
): {
  readonly shard: Shard;
  readonly id: Uint8Array;
  readonly build: (options?: Partial<SendOptions>) => Uint8Array;
} {
  const shard = new Shard();
  shard.settings({ featureLevel });
  const { id } = shard.createGroup(ANA, [BO], settings);
  shard.send({ to: id, from: ANA });
  let sends = 0;
  const build = (options: Partial<SendOptions> = {}): Uint8Array => {
    const threadRoot = options.bodyKind === undefined ? ROOT : 0;
    return buildSendCommand({
      to: id,
      from: BO,
      threadRoot,
      clientMessageId: testId(++sends, 9),
      ...options,
    });
  };
  return { shard, id, build };
}

describe('thread replies', () => {
  it('have a stable disk format', () => {
    const { shard, build } = createFixture();
    const command = build({ text: 'a' });
    assert.equal(command[SEND_OFFSET.bodyKind], 8);
    assert.equal(hex(command.subarray(SEND_OFFSET.mentions)), '610200000000000000');
    const { overlay, index } = shard.apply(command).thread ?? assert.fail();
    const [zero, three, time] = ['0000000000000000', '0300000000000000', '0468e5cf8b010000'];
    const parts = [
      ['01020000', three, time, zero, zero, '5f000000', three],
      ['01000000', three, time, '01000000', '00'],
      ['02000000', hex(ANA), '00000000', '01', zero, hex(BO), '01000000', '01', zero],
    ];
    assert.equal(hex(overlay), parts.flat().join(''));
    assert.equal(hex(index), `010200000000000000${time}080000000100000002000000`);
  });

  it('are counted once when they are retried', () => {
    const { shard, build } = createFixture();
    const command = build();
    const original = shard.apply(command.slice());
    assertReplayed(shard.apply(command), original);
    assert.equal(shard.apply(build()).thread?.state.replies.length, 2);
  });

  it('are rejected in a log from below their level', () => {
    const { shard, build } = createFixture({}, FEATURE_LEVEL.kept);
    // Version 0.2.0 did not look at the target of an unknown body kind.
    assertRejected(shard.apply(build({ target: 99 })), 'FEATURE_DISABLED');
  });

  it('obey announcement-only mode and slow mode', () => {
    const news = createFixture({ sendAdminsOnly: true });
    assertRejected(news.shard.apply(news.build()), 'ROLE_REQUIRED');
    const { shard, build } = createFixture({ slowModeMs: 1000 });
    getSequence(shard.apply(build()));
    assertRejected(shard.apply(build()), 'SLOW_MODE');
  });

  it('count as read if they are imported, also from a non-member', () => {
    const { shard, id, build } = createFixture();
    const command = build({ from: CEM });
    setOriginTime(command, 5);
    const { state } = shard.apply(command).thread ?? assert.fail();
    assert.equal(state.replies.length, 1);
    assert.deepEqual(getFollowerState(state, 0), {
      following: true,
      readThrough: 0,
      unreadCount: 0,
    });
    assert.equal(shard.machine.view(id)?.lastMessageSequence, ROOT);
  });

  it('are limited per thread, and a deletion frees a place', () => {
    const { shard, id, build } = createFixture();
    const { state, overlay } = shard.apply(build()).thread ?? assert.fail();
    while (state.replies.length < THREAD_REPLIES_MAX - 1)
      state.replies.push(...state.replies.slice(-1));
    const filled = encodeOverlay({ ...decodeOverlay(overlay), thread: encodeThread(state) });
    shard.overlays.set(`${id.join()}/${ROOT}`, filled);
    shard.restart();
    const target = getSequence(shard.apply(build()));
    assertRejected(shard.apply(build()), 'QUOTA_EXCEEDED', { repliesMax: THREAD_REPLIES_MAX });
    shard.apply(build({ bodyKind: BODY_KIND.delete, target }));
    getSequence(shard.apply(build()));
  });

  it('record an unread mention only from their level on, and only until it is read', () => {
    const getSuffix = (featureLevel: number, readThrough: number): string => {
      const { shard, id, build } = createFixture({}, featureLevel);
      const replied = shard.apply(build({ mentions: [ANA] }));
      const header = { kind: COMMAND_KIND.updateThread, timeMs: 0, key: id, caller: ANA };
      const read = shard.apply(
        encodeCommand({ ...header, root: ROOT, following: true, readThrough }),
      );
      const { overlay } = read.thread ?? replied.thread ?? assert.fail();
      // One reply and two members take 95 bytes.
      return hex(decodeOverlay(overlay).thread?.subarray(95) ?? EMPTY);
    };
    const level = FEATURE_LEVEL.unreadThreads;
    assert.deepEqual(
      [getSuffix(level - 1, 0), getSuffix(level, 0), getSuffix(level, ROOT + 1)],
      ['', '000000000300000000000000', ''],
    );
  });

  it('push the least recently active thread out of a full index, until it gets a reply', () => {
    const { shard, build } = createFixture();
    let applied = shard.apply(build());
    const listRoots = (): number[] =>
      listFollowedThreads(applied.thread?.index ?? EMPTY, 1).map(({ root }) => root);
    for (let i = 0; i < INDEXED_THREADS_MAX; i++)
      applied = shard.apply(
        build({ threadRoot: getSequence(shard.apply(build({ threadRoot: 0 }))) }),
      );
    assert.deepEqual(
      [listRoots().length, listRoots().includes(ROOT)],
      [INDEXED_THREADS_MAX, false],
    );
    applied = shard.apply(build());
    assert.equal(listRoots()[0], ROOT);
  });
});

describe('unfollowing a thread', () => {
  it('is a change for sync only from its level on', () => {
    const isSynced = (featureLevel: number): boolean => {
      const { shard, id, build } = createFixture({}, featureLevel);
      shard.apply(build());
      const before = shard.machine.view(id)?.getUserChangeIndex(ANA);
      const header = { kind: COMMAND_KIND.updateThread, timeMs: 0, key: id, caller: ANA };
      shard.apply(encodeCommand({ ...header, root: ROOT, following: false, readThrough: 0 }));
      return shard.machine.view(id)?.getUserChangeIndex(ANA) !== before;
    };
    const { syncedFollows } = FEATURE_LEVEL;
    assert.deepEqual([syncedFollows - 1, syncedFollows].map(isSynced), [false, true]);
  });
});

describe('commands that depend on an entry in flight', () => {
  it('find their target if the sender is still joining', () => {
    for (const options of [{}, { bodyKind: BODY_KIND.reaction, target: ROOT, emoji: 'x' }]) {
      const { shard, id, build } = createFixture({ historyAll: true });
      const header = { kind: COMMAND_KIND.addMembers, timeMs: 0, key: id, caller: ANA };
      const join = shard.propose(encodeCommand({ ...header, users: [CEM], role: 0 }));
      const send = shard.propose(build({ from: CEM, ...options }));
      shard.commit(join);
      assert.equal(getSequence(shard.commit(send)), 4);
    }
  });

  it('do not stop the shard if they target a send that appended no row', () => {
    const { shard, build } = createFixture();
    const target = getSequence(shard.apply(build()));
    shard.restart();
    const outbox = shard.createOutbox();
    const unreact = { bodyKind: BODY_KIND.reaction, flags: SEND_FLAG.remove, emoji: 'x', target };
    const erase = { bodyKind: BODY_KIND.delete, flags: SEND_FLAG.targetIsClientSeq, target: 1 };
    const first = shard.propose(build({ ...unreact, outbox, clientSeq: 1 }));
    const second = shard.propose(build({ ...erase, outbox, clientSeq: 2, after: 1 }));
    assert.equal(getSequence(shard.commit(first)), target);
    assertRejected(shard.commit(second), 'MESSAGE_UNKNOWN');
  });
});
