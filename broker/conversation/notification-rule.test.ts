/** Covers the feature gate and the disk format. tests/notifications compares the rule with a reference model. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { EMPTY, hex } from '../../core/bytes.ts';
import { COMMAND_KIND, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import type { ApplyResult } from './contract.ts';
import { DELETED_UNREAD_MAX } from './deleted-unread.ts';
import { FEATURE_LEVEL } from './features.ts';
import { decodeOverlay } from './overlay.ts';
import { buildSendCommand, getSequence, Shard, testId, type SendOptions } from './test-kit.ts';
import { decodeThread, getFollowerState } from './thread-state.ts';

const [ANA, BO, CEM] = [testId(1), testId(2), testId(3)];

/** Ana sends everything, and the assertions are about Bo. */
class Fixture {
  readonly shard = new Shard();
  readonly id: Uint8Array;
  #sends = 0;

  constructor(featureLevel: number, isDirect = false) {
    this.shard.settings({ featureLevel });
    this.id = isDirect ? directConversationRaw(ANA, BO) : this.shard.createGroup(ANA, [BO, CEM]).id;
  }

  get mentionCount(): number {
    return this.shard.getMyView(this.id, BO).mentionCount;
  }

  build(options: Partial<SendOptions>): Uint8Array {
    return buildSendCommand({
      to: this.id,
      from: ANA,
      clientMessageId: testId(++this.#sends, 9),
      ...options,
    });
  }

  send(options: Partial<SendOptions> = {}): number {
    return getSequence(this.shard.apply(this.build(options)));
  }

  buildEdit(target: number, { flags = 0, ...options }: Partial<SendOptions> = {}): Uint8Array {
    return this.build({
      bodyKind: BODY_KIND.edit,
      target,
      flags: flags | SEND_FLAG.replacesMentions,
      ...options,
    });
  }

  edit(target: number, options?: Partial<SendOptions>): ApplyResult {
    return this.shard.apply(this.buildEdit(target, options));
  }

  updateThread(root: number, change: { following?: boolean; readThrough?: number }): ApplyResult {
    const header = { kind: COMMAND_KIND.updateThread, timeMs: 0, key: this.id, caller: BO };
    return this.shard.apply(
      encodeCommand({ ...header, root, following: undefined, readThrough: 0, ...change }),
    );
  }

  /** Returns Bo's unread replies, or undefined if Bo does not follow the thread. */
  countUnread(root: number): number | undefined {
    const { thread } = decodeOverlay(this.shard.overlays.get(`${this.id.join()}/${root}`) ?? EMPTY);
    const slot = this.shard.machine.view(this.id)?.findSlot(BO) ?? -1;
    const { following, unreadCount } = getFollowerState(decodeThread(thread), slot);
    return following ? unreadCount : undefined;
  }
}

/** Each case returns its observations, which are listed for the feature level and for the level before it. */
const CASES: Record<
  string,
  { run(level: number): unknown; readonly now: unknown; readonly before: unknown }
> = {
  'a reply in a DM is unread for the other user until they unfollow': {
    run(level) {
      const dm = new Fixture(level, true);
      const threadRoot = dm.send({ peer: BO });
      dm.send({ threadRoot });
      const unread = dm.countUnread(threadRoot);
      dm.updateThread(threadRoot, { following: false });
      dm.send({ threadRoot });
      return [unread, dm.countUnread(threadRoot)];
    },
    now: [1, undefined],
    before: [undefined, undefined],
  },
  'a user who is mentioned in the first message follows its thread': {
    run(level) {
      const group = new Fixture(level);
      const threadRoot = group.send({ mentions: [BO] });
      group.send({ threadRoot });
      return group.countUnread(threadRoot);
    },
    now: 1,
    before: undefined,
  },
  'a mention that is edited into a first message or a reply starts a follow, also after a restart':
    {
      run: (level) =>
        [0, 2].map((offset) => {
          const group = new Fixture(level);
          const threadRoot = group.send();
          for (let i = 0; i < 2; i++) group.send({ threadRoot });
          group.shard.restart();
          group.edit(threadRoot + offset, { mentions: [BO] });
          return group.countUnread(threadRoot);
        }),
      now: [0, 1],
      before: [undefined, undefined],
    },
  'an edit finds a thread whose first reply is still in flight': {
    run(level) {
      const group = new Fixture(level);
      const threadRoot = group.send();
      group.shard.restart();
      const entries = [
        group.build({ threadRoot }),
        group.buildEdit(threadRoot, { mentions: [BO] }),
      ];
      for (const entry of entries.map((each) => group.shard.propose(each)))
        group.shard.commit(entry);
      return group.countUnread(threadRoot);
    },
    now: 0,
    before: undefined,
  },
  'the mention count follows edits and a later deletion': {
    run: (level) =>
      [{ mentions: [BO] }, { flags: SEND_FLAG.mentionAll }].flatMap((mention) => {
        const [added, removed] = [new Fixture(level), new Fixture(level)];
        const target = added.send();
        added.edit(target, mention);
        removed.edit(removed.send(mention));
        const counts = [added.mentionCount, removed.mentionCount];
        for (const group of [added, removed]) group.send({ bodyKind: BODY_KIND.delete, target });
        return [...counts, added.mentionCount + removed.mentionCount];
      }),
    now: [1, 0, 0, 1, 0, 0],
    before: [0, 1, 0, 0, 1, 0],
  },
  'reading a thread is reported to the journal': {
    run(level) {
      const group = new Fixture(level);
      const threadRoot = group.send();
      const readThrough = group.send({ threadRoot, mentions: [BO] });
      return group.updateThread(threadRoot, { readThrough }).registers?.length;
    },
    now: 1,
    before: undefined,
  },
};

describe('the notification rule in the state machine', () => {
  for (const [title, each] of Object.entries(CASES)) {
    it(title, () => assert.deepEqual(each.run(FEATURE_LEVEL.notificationRule), each.now));
    it(`does not apply in a log from below its level: ${title}`, () =>
      assert.deepEqual(each.run(FEATURE_LEVEL.notificationRule - 1), each.before));
  }

  it('stores edited mentions in a stable format, and only once all replicas can read it', () => {
    const [now, before] = [0, 1].map((behind) => {
      const group = new Fixture(FEATURE_LEVEL.notificationRule - behind);
      const edit = { text: 'a', mentions: [BO], flags: SEND_FLAG.mentionAll };
      return hex(group.edit(group.send(), edit).overlay?.value ?? EMPTY);
    });
    const [three, time] = ['0300000000000000', '0468e5cf8b010000'];
    const fields = ['0100', three, time, time, '01000000', three, '0100000061'].join('');
    assert.equal(before, `0100${fields}`);
    assert.equal(now, `0108${fields}0110000000${hex(BO)}`);
  });

  it('keeps the mentions if an edit in an old log does not list them', () => {
    const group = new Fixture(FEATURE_LEVEL.notificationRule);
    group.send({ bodyKind: BODY_KIND.edit, target: group.send({ mentions: [BO] }) });
    assert.equal(group.mentionCount, 1);
  });

  it('counts edited mentions in a group whose members are stored in pages', () => {
    const group = new Fixture(FEATURE_LEVEL.notificationRule);
    const others = Array.from({ length: 70 }, (_, i) => testId(10 + i));
    group.shard.add(group.id, ANA, others);
    const target = group.send({ mentions: [BO] });
    group.edit(target, { mentions: others });
    group.shard.restart();
    group.shard.load(group.id);
    const counts = [BO, ...others].map(
      (user) => group.shard.getMyView(group.id, user).mentionCount,
    );
    assert.deepEqual(counts, [0, ...others.map(() => 1)]);
  });

  it('never reports a negative count after more edits of @channel than it can track', () => {
    const group = new Fixture(FEATURE_LEVEL.notificationRule);
    for (let i = 0; i <= DELETED_UNREAD_MAX; i++) {
      const target = group.send();
      group.edit(target, { flags: SEND_FLAG.mentionAll });
      group.shard.hide(group.id, BO, target);
    }
    assert.equal(group.mentionCount, 0);
  });
});
