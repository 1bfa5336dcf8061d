import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { applyControl, pickNewer, toTombstone } from '../log/message-merge.ts';
import type { Body, LogRow, Message } from '../protocol/contract.ts';
import {
  type MemberChanges,
  listReactors,
  withChange,
  withChanges,
  withLaterChanges,
} from './changes.ts';
import { sanitizeBody, NO_ROW } from './sanitize-content.ts';

const ANA = 'usr_ana';
const target = { sequence: 3 };
const first: Message = {
  sequence: 3,
  timeMs: 1,
  senderUserId: ANA,
  content: { message: { text: { body: 'first' }, replyTo: 1 } },
};

const row = fc
  .record({
    who: fc.constantFrom(ANA, 'usr_bo'),
    what: fc.constantFrom<Body>(
      { edit: { target, message: { text: { body: 'one' } } } },
      { edit: { target, message: { text: { body: 'two' } } } },
      { reaction: { target, emoji: 'a', op: 'add' } },
      { reaction: { target, emoji: 'a', op: 'remove' } },
      { reaction: { target, emoji: 'b', op: 'add' } },
    ),
  })
  .map(({ who, what }) => ({ senderUserId: who, body: what }));

function collectChanges(rows: readonly LogRow[]): Map<string, MemberChanges> {
  const changes = new Map<string, MemberChanges>();
  for (const { senderUserId = '', body = {}, ...rest } of rows)
    changes.set(senderUserId, withChange(changes.get(senderUserId) ?? {}, { ...rest, body }));
  return changes;
}

/** Models a server that can read the rows: only the sender can edit, and a duplicate add or remove does not produce a row. */
function applyOnServer(rows: readonly LogRow[]): Message {
  let message = first;
  const reacted = new Set<string>();
  for (const each of rows) {
    const { senderUserId = '', body } = each;
    if (body?.edit !== undefined && senderUserId !== ANA) continue;
    const { emoji, op } = body?.reaction ?? {};
    const name = `${senderUserId} ${emoji}`;
    if (emoji !== undefined && reacted.has(name) === (op === 'add')) continue;
    if (op === 'add') reacted.add(name);
    else reacted.delete(name);
    message = applyControl(message, each, ANA);
  }
  return message;
}

function toVisibleFields({ content, editTimeMs, reactions = [] }: Message): unknown {
  const counts = reactions.map(({ emoji, count, me = false }) => ({ emoji, count, me }));
  return { content, editTimeMs, reactions: counts.sort((a, b) => (a.emoji < b.emoji ? -1 : 1)) };
}

describe('changes to end-to-end encrypted messages', () => {
  it('reach the same state as on a server that can read them, in any order and with any repeats', async () => {
    await fc.assert(
      fc.property(
        fc.array(row, { maxLength: 10 }),
        fc.array(fc.nat(9), { maxLength: 12 }),
        (actions, order) => {
          const rows = actions.map((each, i) => ({ ...each, sequence: i + 4, timeMs: i + 4 }));
          const seen: LogRow[] = [];
          let held: Message | undefined;
          for (const next of [...order.flatMap((i) => rows[i] ?? []), ...rows]) {
            seen.push(next);
            // Apply more changes to a message that already has some applied.
            held = pickNewer(held, withChanges(held ?? first, collectChanges(seen), ANA));
          }
          const last = pickNewer(held, withChanges(first, collectChanges(rows), ANA));
          assert.deepEqual(toVisibleFields(last), toVisibleFields(applyOnServer(rows)));
          assert.equal(pickNewer(last, toTombstone(first, 4)).deleted, true);
          assert.equal(pickNewer(toTombstone(first, 4), last).deleted, true);
        },
      ),
    );
  });

  it('show who reacted without asking the server', () => {
    const reaction = { target, emoji: 'a' };
    const changes = collectChanges([
      { sequence: 4, senderUserId: ANA, body: { reaction } },
      { sequence: 5, senderUserId: 'usr_bo', body: { reaction: { target, emoji: 'b' } } },
      { sequence: 6, senderUserId: ANA, body: { reaction: { ...reaction, op: 'remove' } } },
    ]);
    assert.deepEqual(listReactors(changes, ''), [{ userId: 'usr_bo', emojis: ['b'] }]);
    assert.deepEqual(listReactors(changes, 'a'), []);
  });
});

describe('content that no server has validated', () => {
  it('is accepted only as far as it has the format that other code relies on', () => {
    const media = 'med_01h455vb4pex5vsknk084sn02q';
    const url = ' java\nscript:alert(1)';
    const written = {
      message: {
        text: {
          body: 'hi',
          entities: [
            { type: 'link', length: 2, url },
            { type: 'bold', length: 2 },
            { type: 'bold', length: 3 },
          ],
        },
        attachments: [{ mediaId: '../x' }, { mediaId: media, width: 'wide', name: 'a.png' }],
        replyTo: -1,
        card: { url: 'javascript:alert(1)', title: 'x' },
        event: { kind: 'press' },
      },
    };
    assert.deepEqual(sanitizeBody(written as unknown as Body), {
      message: {
        text: { body: 'hi', entities: [{ type: 'bold', length: 2 }] },
        attachments: [{ mediaId: media, name: 'a.png' }],
      },
    });
  });

  it('loses a waveform or preview that is not base64, because decoding it would throw', () => {
    const mediaId = `med_${'0'.repeat(26)}`;
    const check = (bytes: string): unknown =>
      sanitizeBody({ message: { attachments: [{ mediaId, waveform: bytes, preview: bytes }] } })
        .message?.attachments;
    for (const invalid of ['!', 'A', 'AAAAA', 'A=AA', 'AA=', '-_-_'])
      assert.deepEqual(check(invalid), [{ mediaId }], invalid);
    for (const valid of ['AA==', 'AAA=', 'AA', '+/+/'])
      assert.deepEqual(check(valid), [{ mediaId, waveform: valid, preview: valid }], valid);
  });

  it('produces no row if none of it is usable', () => {
    const unusable: unknown[] = [
      null,
      7,
      {},
      { created: { name: 'x' } },
      { member: { change: 'removed' } },
      { secured: { began: true } },
      { delete: { target } },
      { edit: { target: { sequence: 0 } } },
      { reaction: { target, emoji: 'a b' } },
      { pin: {} },
    ];
    for (const body of unusable) assert.equal(sanitizeBody(body as Body), NO_ROW);
  });
});

for (const merge of [withChanges, withLaterChanges])
  describe(`a poll in ${merge.name}`, () => {
    const poll = { question: 'Lunch?', options: ['Soup', 'Salad'] };
    const text = { body: 'Lunch? Soup Salad' };
    const apply = (multiple: boolean, sender: string, bodies: readonly Body[]): Message =>
      merge(
        { ...first, content: { message: { text, poll: { ...poll, multiple } } } },
        collectChanges(bodies.map((body, i) => ({ sequence: 4 + i, senderUserId: sender, body }))),
        'usr_me',
      );
    const count = (multiple: boolean, emojis: readonly string[], sender = 'usr_bo'): string[] => {
      const bodies = emojis.map((emoji): Body => ({ reaction: { target, emoji, op: 'add' } }));
      return (apply(multiple, sender, bodies).reactions ?? []).map(({ emoji }) => emoji).sort();
    };

    it('ignores an edit by its author', () => {
      const edit = { target, message: { text: { body: 'Lunch? Salad Soup' } } };
      assert.deepEqual(apply(false, ANA, [{ edit }]).content, apply(false, ANA, []).content);
    });

    it('counts each valid vote once', () => {
      const emojis = ['2️⃣', '3️⃣', '1\u20e3', '1️⃣', '👍'];
      assert.deepEqual(count(false, emojis), ['1️⃣', '👍']);
      assert.deepEqual(count(true, emojis), ['1️⃣', '2️⃣', '👍']);
      assert.deepEqual(count(false, ['2️⃣', '1️⃣', '3️⃣'], 'usr_me'), ['1️⃣', '2️⃣']);
    });

    it('accepts a vote from a member who has reached the limit of reactions', () => {
      const others = Array.from({ length: 40 }, (_, i) => `:e${i}:`);
      assert.ok(count(false, [...others, '2️⃣']).includes('2️⃣'));
    });
  });
