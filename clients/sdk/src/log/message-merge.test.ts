import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import type { LogRow, Message } from '../protocol/contract.ts';
import {
  applyControl,
  isCountable,
  toMessage,
  pickNewer,
  applyReaction,
  getTarget,
} from './message-merge.ts';

const first: LogRow = {
  sequence: 1,
  senderUserId: 'usr_a',
  body: { message: { text: { body: 'text' } } },
};

/** A message's history: control rows 2 and up, all targeting message 1. */
const life = fc
  .array(
    fc.oneof(
      {
        weight: 3,
        arbitrary: fc.record({
          emoji: fc.constantFrom('a', 'b'),
          who: fc.constantFrom('usr_a', 'usr_b'),
        }),
      },
      { weight: 2, arbitrary: fc.constant('edit' as const) },
      { weight: 1, arbitrary: fc.constant('delete' as const) },
    ),
    { maxLength: 12 },
  )
  .map((steps) =>
    steps.map((step, i): LogRow => {
      const row = { sequence: i + 2, timeMs: i, senderUserId: 'usr_a' };
      const target = { sequence: 1 };
      if (step === 'edit')
        return { ...row, body: { edit: { target, message: { text: { body: `edit ${i}` } } } } };
      if (step === 'delete') return { ...row, body: { delete: { target } } };
      return {
        ...row,
        senderUserId: step.who,
        body: { reaction: { target, emoji: step.emoji, op: 'add' } },
      };
    }),
  );

function applyRows(rows: readonly LogRow[]): Message {
  let message = toMessage(first);
  for (const row of rows) message = applyControl(message, row, 'usr_a');
  return message;
}

describe('message merge', () => {
  it('converges on the latest state for snapshots and rows in any order, with any repeats (S7)', async () => {
    await fc.assert(
      fc.property(life, fc.array(fc.nat(13), { maxLength: 20 }), (rows, order) => {
        // Apply any number of snapshots (pages, syncs), then the rows from the snapshot's position onward.
        let held: Message | undefined;
        for (const n of order)
          held = pickNewer(held, applyRows(rows.slice(0, n % (rows.length + 1))));
        held = pickNewer(held, toMessage(first));
        for (const row of rows) held = applyControl(held, row, 'usr_a');
        for (const row of rows) held = applyControl(held, row, 'usr_a');
        assert.deepEqual(held, applyRows(rows));
      }),
    );
  });

  it('keeps a deleted message deleted, with no edits, reactions or content', () => {
    const gone = applyControl(
      toMessage(first),
      { sequence: 5, body: { delete: { target: { sequence: 1 } } } },
      'me',
    );
    assert.equal(gone.content, undefined);
    const edit: LogRow = {
      sequence: 6,
      body: { edit: { target: { sequence: 1 }, message: { text: { body: 'x' } } } },
    };
    assert.equal(applyControl(gone, edit, 'me').content, undefined);
  });

  it('keeps the reply target after an edit', () => {
    const reply: Message = {
      sequence: 3,
      content: { message: { text: { body: 'a' }, replyTo: 2 } },
    };
    const edit: LogRow = {
      sequence: 4,
      body: { edit: { target: { sequence: 3 }, message: { text: { body: 'b' } } } },
    };
    assert.equal(applyControl(reply, edit, 'me').content?.message?.replyTo, 2);
  });

  it('increments and decrements reaction counts, and tracks the user’s own reactions', () => {
    const one = applyReaction([], { emoji: 'x', isAdded: true, isMine: true });
    assert.deepEqual(one, [{ emoji: 'x', count: 1, me: true }]);
    const two = applyReaction(one, { emoji: 'x', isAdded: true, isMine: false });
    assert.deepEqual(two, [{ emoji: 'x', count: 2, me: true }]);
    const mineGone = applyReaction(two, { emoji: 'x', isAdded: false, isMine: true });
    assert.deepEqual(mineGone, [{ emoji: 'x', count: 1 }]);
    assert.deepEqual(applyReaction(mineGone, { emoji: 'x', isAdded: false, isMine: false }), []);
    assert.deepEqual(applyReaction([], { emoji: 'x', isAdded: false, isMine: false }), []);
  });

  it('does not count silent messages or control rows as unread', () => {
    assert.equal(isCountable({ message: { text: { body: 'x' } } }), true);
    assert.equal(isCountable({ message: { text: { body: 'x' }, silent: true } }), false);
    assert.equal(isCountable({ delete: { target: { sequence: 1 } } }), false);
    assert.equal(isCountable({ sealed: { countable: true } }), true);
    assert.equal(isCountable(undefined), false);
  });

  it('keeps an expired message as a deleted message', () => {
    const message = {
      sequence: 3,
      content: { message: { text: { body: 'a' }, expireAfterMs: 5 } },
    };
    const trim = { sequence: 4, body: { trim: { from: 3, through: 3, deleted: true } } };
    assert.equal(getTarget(trim.body), 3);
    assert.deepEqual(applyControl(message, trim, 'me'), {
      sequence: 3,
      deleted: true,
      expired: true,
      changeSequence: 4,
    });
  });
});

describe('an edit that only adds a link preview', () => {
  it('counts if it comes a minute after the message', () => {
    const message = { text: { body: 'text' }, card: { url: 'https://a.example/', title: 'A' } };
    const edit = { ...first, sequence: 2, body: { edit: { target: { sequence: 1 }, message } } };
    const sent = toMessage({ ...first, timeMs: 1_000 });
    assert.deepEqual(
      [60_999, 61_000].map((timeMs) => applyControl(sent, { ...edit, timeMs }, 'usr_b').editCount),
      [0, 1],
    );
  });
});
