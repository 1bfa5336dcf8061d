import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SEND_FLAG } from '../../core/commands/command.ts';
import { setOriginTime } from '../../core/commands/origin-time.ts';
import { BODY_KIND, redactRow, RowView } from '../../core/commands/row.ts';
import type { ApplyResult } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  assertRejected,
  buildSendCommand,
  getSequence,
  type SendOptions,
  Shard,
  testId,
} from './test-kit.ts';

const [ANA, BO] = [testId(1), testId(2)];
const [TWO_OPTIONS, TWO_OPTIONS_MULTIPLE] = [2, 18];
const POLL = 2;

class PollFixture {
  readonly shard = new Shard();
  readonly id: Uint8Array;
  readonly row: Uint8Array;
  readonly outbox = testId(1, 7);
  #sends = 0;

  constructor(
    pollShape: number,
    featureLevel: number = FEATURE_LEVEL.polls,
    sendAdminsOnly = false,
  ) {
    this.shard.settings({ featureLevel });
    this.id = this.shard.createGroup(ANA, [BO], { sendAdminsOnly }).id;
    this.row =
      this.send({ from: ANA, pollShape, outbox: this.outbox, clientSeq: 1 }).row ?? assert.fail();
  }

  build(options: Partial<SendOptions>): Uint8Array {
    const clientMessageId = testId(++this.#sends, 3);
    return buildSendCommand({ to: this.id, from: BO, clientMessageId, ...options });
  }

  send(options: Partial<SendOptions>): ApplyResult {
    return this.shard.apply(this.build(options));
  }

  react(emoji: string, options: Partial<SendOptions> = {}): ApplyResult {
    return this.send({ bodyKind: BODY_KIND.reaction, target: POLL, emoji, ...options });
  }

  edit(options: Partial<SendOptions> = {}): ApplyResult {
    return this.send({ from: ANA, bodyKind: BODY_KIND.edit, target: POLL, ...options });
  }

  fillReactions(): void {
    for (let i = 0; i < 20; i++) getSequence(this.react(`:e${i}:`));
  }
}

describe('a poll', () => {
  it('stores its shape at offset 138 of its row until it is erased', () => {
    const { row } = new PollFixture(TWO_OPTIONS_MULTIPLE);
    assert.deepEqual([...row.subarray(136, 140)], [0, 0, 18, 0]);
    assert.equal(new RowView(redactRow(row)).pollShape, 0);
  });

  it('cannot be edited by sequence or by clientSeq', () => {
    const poll = new PollFixture(TWO_OPTIONS);
    poll.shard.restart();
    assertRejected(poll.edit(), 'BAD_FIELD');
    const byNumber = { outbox: poll.outbox, clientSeq: 2, after: 1, target: 1 };
    assertRejected(poll.edit({ ...byNumber, flags: SEND_FLAG.targetIsClientSeq }), 'BAD_FIELD');
  });

  it('has separate room for votes and for other reactions', () => {
    const poll = new PollFixture(TWO_OPTIONS_MULTIPLE);
    getSequence(poll.react('1️⃣'));
    poll.fillReactions();
    assertRejected(poll.react('👍'), 'QUOTA_EXCEEDED');
    getSequence(poll.react('2️⃣'));
    const plain = new PollFixture(0);
    plain.fillReactions();
    assertRejected(plain.react('2️⃣'), 'QUOTA_EXCEEDED');
  });

  it('takes one vote per member if it is single-choice', () => {
    const poll = new PollFixture(TWO_OPTIONS);
    const vote = getSequence(poll.react('1️⃣'));
    assert.equal(getSequence(poll.react('1️⃣')), vote);
    assertRejected(poll.react('2️⃣'), 'BAD_FIELD');
    getSequence(poll.react('2️⃣', { from: ANA }));
    getSequence(poll.react('1️⃣', { flags: SEND_FLAG.remove }));
    getSequence(poll.react('2️⃣'));
  });

  it('rejects a vote for a missing option, and a second form of the same vote', () => {
    const poll = new PollFixture(TWO_OPTIONS_MULTIPLE);
    getSequence(poll.react('1️⃣'));
    for (const emoji of ['3️⃣', '🔟', '1\u20e3']) assertRejected(poll.react(emoji), 'BAD_FIELD');
  });

  it('keeps every imported vote, also from a non-member on a full message', () => {
    const poll = new PollFixture(TWO_OPTIONS);
    poll.fillReactions();
    for (const emoji of ['1️⃣', '2️⃣']) {
      const vote = { from: testId(3), bodyKind: BODY_KIND.reaction, target: POLL, emoji };
      const command = poll.build(vote);
      setOriginTime(command, poll.shard.nowMs);
      getSequence(poll.shard.apply(command));
    }
  });

  it('takes votes but no other reactions in an announcement-only group', () => {
    const poll = new PollFixture(TWO_OPTIONS, FEATURE_LEVEL.polls, true);
    const lookup = { pollShape: TWO_OPTIONS };
    getSequence(poll.react('1️⃣', lookup));
    getSequence(poll.react('1️⃣', { ...lookup, flags: SEND_FLAG.remove }));
    assertRejected(poll.react('👍', lookup), 'ROLE_REQUIRED');
    assertRejected(poll.react('1️⃣'), 'ROLE_REQUIRED');
  });

  it('follows the earlier rules until the feature level is raised', () => {
    const poll = new PollFixture(TWO_OPTIONS, FEATURE_LEVEL.hardening);
    const lookup = { pollShape: TWO_OPTIONS };
    assert.equal(poll.row[138], 0);
    getSequence(poll.edit(lookup));
    getSequence(poll.react('3️⃣', lookup));
    for (let i = 0; i < 19; i++) getSequence(poll.react(`:e${i}:`));
    assertRejected(poll.react('1️⃣', lookup), 'QUOTA_EXCEEDED');
    const announcements = new PollFixture(TWO_OPTIONS, FEATURE_LEVEL.hardening, true);
    assertRejected(announcements.react('1️⃣', lookup), 'ROLE_REQUIRED');
    poll.shard.settings({});
    assertRejected(poll.edit(lookup), 'BAD_FIELD');
    getSequence(poll.react('1️⃣', lookup));
    getSequence(poll.react('3️⃣', { ...lookup, flags: SEND_FLAG.remove }));
  });
});
