import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, it } from 'mocha';
import { hex, utf8 } from '../../core/bytes.ts';
import { InvariantViolation } from '../../core/invariant.ts';
import { COMMAND_KIND, NO_ID, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import type { StateUnit } from './contract.ts';
import { decodeOverlay, encodeOverlay } from './overlay.ts';
import { changeReactions } from './reactions.ts';
import { readStoredHeader, listSeparateSenders } from './stored-header.ts';
import { createConversationMachine, DirectFixture, testId, Shard } from './test-kit.ts';

/** The bytes after the version. */
const HEADER: string = [
  '010000000000000300000000000000020000000000000000000000000000000368e5cf8b010000',
  '0168e5cf8b0100000500000000000000030000000000000001000000010000000101010101010101',
  '01010101000000010200000002000000000000000000000001000000010000000101010101010101',
  '010101010000000100110000000000000000000000000000000000000100000000000168e5cf8b01',
  '0000000000000000000000000168e5cf8b010168e5cf8b0100000000000000000000000000000000',
  '00000000000000000000000000000000000000000000000000000000010101010101010101010101',
  '0000000200130100000000000000000000000000000000000100000000000168e5cf8b0103000000',
  '00000000000000000568e5cf8b010168e5cf8b010000000000000000000000000000000000000000',
  '0000000009000000000000000000000005000000000000008f020100000000000168e5cf8b010000',
  '0100010000000000',
].join('');
const SENDER: string = [
  '01010401010000000200000000000000000000000000000003000000000000000368e5cf8b010000',
  '0707070707070707070707070000000102000000000000000268e5cf8b0100000402020001000000',
  '00000000d81ad44ebb419f130100000000000168e5cf8b010200000000000000a8dfa385211b2655',
  '0200000000000268e5cf8b0100000000000000000000000000000000000000000000000000000000',
  '00000000000000000000000000000000000000000000000000000000090909090909090909090909',
  '000000034983c5cf9141bdd10300000000000368e5cf8b0100000000000000000000000000000000',
  '00000000000000000000000000000000000000000000000000000000000000000000000000000000',
  '00000000000000000000000000000000000000000000000000000000000000000000000000000000',
  '000000000000000000000000',
].join('');
const OVERLAY: string = [
  '0100010002000000000000000268e5cf8b0100000268e5cf8b010000010000000200000000000000',
  '0400000065646974',
].join('');
/** Two reactions: one from the members in slots 8 and 23, and one from slot 0. */
const REACTIONS: string = [
  '010204f09f918d',
  '010000000200000001',
  '800178',
  '000000000100000001',
].join('');
const SETTINGS: string = [
  '010300000404040404040404040404040000000100f1536500000000f401000000b84c0a00000000',
  '64000000010000002000000007070707070707070707070707070707070707070707070707070707',
  '07070707',
].join('');

const PAGES: readonly string[] = [
  '87502432818f41d90cfbad9aba5e0fd2',
  'e0c79de31a45ea34410bc9ede1de02b0',
  '4951b852cb9d09e50f53080407e08f07',
];

describe('disk formats of a conversation', () => {
  it('encode a direct conversation as its header followed by each sender’s slot, length and record', () => {
    const units = buildExample().shard.machine.takeDirty();
    assert.equal(units.length, 1);
    assert.equal(hex(units[0]?.value ?? new Uint8Array(0)), `02${HEADER}00004c01${SENDER}`);
  });

  it('read version 1 with separate sender records, and write changes as version 2', () => {
    const { shard, id, a, b } = buildExample();
    const [whole] = shard.flush();
    const old = new Shard();
    old.machine.load(id, [
      { kind: 0, page: 0, user: new Uint8Array(0), value: fromHex(`01${HEADER}`) },
      { kind: 2, page: 0, user: a, value: fromHex(SENDER) },
    ]);
    assert.deepEqual(old.getMyView(id, b), shard.getMyView(id, b));
    assert.deepEqual([...(listSeparateSenders(fromHex(`01${HEADER}`)) ?? [])], [...a, ...b]);
    // A retry is recognized even without an outbox, and has no effect.
    const repeat = old.send({ to: id, from: a, clientMessageId: testId(3, 9) });
    assert.equal(repeat.answer.is === 'commit' && repeat.answer.replayed, true);
    assert.deepEqual(old.flush(), []);
    old.mark(id, b, { read: 3 });
    const [header, ...rest] = old.flush();
    assert.deepEqual([header?.value[0], header?.value[2], rest], [2, 16, []]);
    assert.ok((header?.value.length ?? 0) < (whole?.value.length ?? 0));
  });

  it('encode a deleted unread message after the header', () => {
    const direct = new DirectFixture();
    const { shard, a } = direct;
    for (let i = 0; i < 300; i++) direct.send(a, i === 299 ? { flags: SEND_FLAG.mentionAll } : {});
    direct.send(a, { bodyKind: BODY_KIND.delete, target: 300 });
    const [header, ...senders] = shard.machine.takeDirty();
    const value = header?.value ?? new Uint8Array(0);
    assert.equal(senders.length, 0);
    assert.equal(hex(value.subarray(110, 112)), '0100');
    // The 112 fixed header bytes, two members and one bucket.
    const at = 112 + 2 * 116 + 16;
    assert.equal(hex(value.subarray(at, at + 12)), '2c0100000000000000000100');
  });

  it('encode an overlay as the expected bytes', () => {
    const { shard, id } = buildExample();
    assert.equal(hex(shard.machine.getOverlay(id, 1) ?? new Uint8Array(0)), OVERLAY);
  });

  it('encode reactions as the expected bytes', () => {
    let part: Uint8Array = new Uint8Array(0);
    for (const [emoji, slot] of [
      ['👍', 23],
      ['x', 0],
      ['👍', 8],
    ] as const) {
      const next = changeReactions(part, { emoji: utf8(emoji), slot, isRemoved: false });
      part = typeof next === 'string' ? assert.fail(next) : next;
    }
    assert.equal(hex(part), REACTIONS);
  });

  it('encode pins after the header', () => {
    const direct = new DirectFixture();
    direct.shard.settings({});
    direct.send(direct.a);
    direct.send(direct.a, { bodyKind: BODY_KIND.pin, target: 1 });
    const { header } = readStoredHeader(direct.shard.flush()[0]?.value ?? assert.fail());
    const more = hex(header.subarray(header.length - 26));
    assert.equal(
      more,
      ['0000000000000100', '010000000000', '020000000000', '0368e5cf8b01'].join(''),
    );
    assert.equal((header[2] ?? 0) & 32, 32);
  });

  it('encode a description and an invitation after the pins', () => {
    const shard = new Shard();
    shard.settings({});
    const { id } = shard.createGroup(testId(1), [testId(2)]);
    shard.update(id, testId(1), { description: 'Trip' });
    shard.invite(id, testId(1), { target: testId(7), usesMax: 3, expireTimeMs: 9 });
    const { header } = readStoredHeader(shard.flush()[0]?.value ?? assert.fail());
    assert.equal((header[2] ?? 0) & 64, 64);
    assert.equal(
      hex(header.subarray(header.length - 76)),
      [
        '04000100', // description length, invitation count
        '54726970',
        '05050505050505050505050500000001', // id
        '0505050500000001', // secret
        '01010101010101010101010100000007', // target user
        '000000000300000000000000', // creator's slot, max uses, uses
        '090000000000', // expiry time
        '0468e5cf8b01', // creation time
        '01000000', // number
      ].join(''),
    );
  });

  it('encode the key change state last in an encrypted conversation', () => {
    const shard = new Shard();
    shard.settings({});
    const { id } = shard.createGroup(testId(1), [testId(2)], { isSealed: true });
    const commit = { bodyKind: BODY_KIND.sealed, flags: SEND_FLAG.mlsCommit, target: 1 };
    shard.send({ to: id, from: testId(1), ...commit });
    shard.remove(id, testId(1), testId(2));
    const { header } = readStoredHeader(shard.flush()[0]?.value ?? assert.fail());
    assert.equal((header[3] ?? 0) & 8, 8);
    assert.equal(hex(header.subarray(header.length - 12)), '030000000000020000000000');
  });

  it('encode the retention period last', () => {
    const shard = new Shard();
    const { id } = shard.createGroup(testId(1), [testId(2)]);
    shard.update(id, testId(1), { keepMs: 7 });
    const { header } = readStoredHeader(shard.flush()[0]?.value ?? assert.fail());
    assert.equal(hex(header.subarray(header.length - 8)), '0700000000000000');
    shard.update(id, NO_ID, { keepMs: 9 });
    const { header: next } = readStoredHeader(shard.flush()[0]?.value ?? assert.fail());
    assert.equal(hex(next.subarray(next.length - 8)), '0900000000000100');
  });

  it('encode a hidden message as an entry among its member’s mentions', () => {
    const direct = new DirectFixture();
    direct.shard.settings({});
    direct.send(direct.a);
    direct.shard.hide(direct.id, direct.b, 1);
    const { header } = readStoredHeader(direct.shard.flush()[0]?.value ?? assert.fail());
    // The entry belongs to slot 1. It is hidden but still counts as a message.
    assert.equal(hex(header.subarray(header.length - 8)), '01c0010000000000');
  });

  it('encode shard settings as the expected bytes', () => {
    const shard = new Shard();
    shard.settings({ featureLevel: 1 });
    const [unit] = shard.machine.takeDirty();
    assert.equal(hex(unit?.value ?? new Uint8Array(0)), SETTINGS);
    assert.deepEqual(unit?.conversation, testId(0, 5));
  });

  it('encode a shard’s legal holds after its settings', () => {
    const shard = new Shard();
    shard.settings({ featureLevel: 1 });
    shard.machine.takeDirty();
    const header = { timeMs: 0, key: testId(0, 5), caller: NO_ID };
    shard.apply(encodeCommand({ kind: COMMAND_KIND.holds, ...header, held: testId(3) }));
    const [unit] = shard.machine.takeDirty();
    assert.equal(hex(unit?.value ?? new Uint8Array(0)), `${SETTINGS}10000000${hex(testId(3))}`);
  });

  it('encode the header and pages of a large group as the expected bytes (by SHA-256)', () => {
    const shard = new Shard();
    const users = Array.from({ length: 70 }, (_, i) => testId(i + 2));
    const { id } = shard.createGroup(testId(1), users);
    shard.send({
      to: id,
      from: testId(1),
      outbox: testId(1, 7),
      clientSeq: 1,
      mentions: [testId(3), testId(70)],
    });
    shard.mark(id, testId(4), { read: 2 });
    const units = shard.machine.takeDirty().filter((unit) => unit.kind !== 2);
    assert.deepEqual(
      units.map((unit) => [unit.kind, unit.page, unit.value.length]),
      [
        [0, 0, 112 + 16 + 7],
        [1, 0, 8 + 64 * 116 + 8],
        [1, 1, 8 + 7 * 116 + 8],
      ],
    );
    assert.deepEqual(
      units.map((unit) => createHash('sha256').update(unit.value).digest('hex').slice(0, 32)),
      PAGES,
    );
  });

  it('reject a later version instead of guessing', () => {
    const { shard, id } = buildExample();
    const units = shard.machine.takeDirty().map((unit) => ({ ...unit, value: unit.value.slice() }));
    const machine = createConversationMachine();
    const header = units[0];
    assert.ok(header !== undefined);
    header.value[0] = 9;
    assert.throws(() => machine.load(id, units), InvariantViolation);
    assert.throws(() => decodeOverlay(Uint8Array.of(9, 0, 0)), InvariantViolation);
  });

  it('reject truncated data', () => {
    const { shard, id } = buildExample();
    const [whole] = shard.machine.takeDirty();
    assert.ok(whole !== undefined);
    const cut = { ...whole, value: whole.value.subarray(0, whole.value.length - 1) };
    assert.throws(() => createConversationMachine().load(id, [cut]), InvariantViolation);
    const sender: StateUnit = { kind: 2, page: 0, user: testId(1), value: fromHex(SENDER) };
    assert.throws(() => createConversationMachine().load(id, [sender]), InvariantViolation);
  });

  it('preserve data that later versions add to an overlay', () => {
    const rest = Uint8Array.of(1, 2, 3);
    const overlay = { ...decodeOverlay(new Uint8Array(0)), rest };
    assert.deepEqual(decodeOverlay(encodeOverlay(overlay)).rest, rest);
  });
});

/** Builds a conversation that contains a mention, an edit, a send without an outbox, per-user settings and a marker. */
function buildExample(): DirectFixture {
  const direct = new DirectFixture();
  const { shard, id, a, b } = direct;
  direct.send(a, { mentions: [b] });
  direct.send(a, { bodyKind: BODY_KIND.edit, target: 1, text: 'edit' });
  shard.send({ to: id, from: a, clientMessageId: testId(3, 9) });
  shard.setMyState(id, b, { notify: 1, muteUntilMs: 9, archived: true });
  shard.mark(id, b, { delivered: 3 });
  return direct;
}

function fromHex(digits: string): Uint8Array {
  return Uint8Array.from(Buffer.from(digits, 'hex'));
}
