import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import * as fc from 'fast-check';
import { hex } from '../../core/bytes.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { testId } from '../conversation/test-kit.ts';
import type { AccountApplyResult, DirectoryPage } from './contract.ts';
import { DirectoryMachine } from './account-machine.ts';

const USER: Uint8Array = testId(1);

function encodeMembership(conversation: Uint8Array, sequence: number, joined: boolean): Uint8Array {
  const kind = COMMAND_KIND.accountMembership;
  return encodeCommand({
    kind,
    timeMs: 0,
    key: USER,
    caller: NO_ID,
    conversation,
    joined,
    sequence,
  });
}

function encodeRevocation(session: Uint8Array): Uint8Array {
  const kind = COMMAND_KIND.accountSessionRevoked;
  return encodeCommand({ kind, timeMs: 0, key: USER, caller: NO_ID, session });
}

class AccountFixture {
  machine: DirectoryMachine = new DirectoryMachine();
  readonly stored: Map<number, DirectoryPage> = new Map();
  index = 0;

  constructor() {
    this.machine.load(USER, []);
  }

  apply(command: Uint8Array): AccountApplyResult {
    return this.machine.apply(++this.index, command);
  }

  flush(): number {
    const pages = this.machine.takeDirty();
    for (const page of pages) this.stored.set(page.page, page);
    this.machine.onFlushed();
    return pages.length;
  }

  restart(): void {
    this.flush();
    this.machine = new DirectoryMachine();
    this.machine.load(USER, [...this.stored.values()]);
  }

  ids(which: 'open' | 'left' | 'joined', since = 0): string[] {
    const view = this.machine.view(USER);
    assert.ok(view !== undefined);
    const bytes =
      which === 'open'
        ? view.open()
        : which === 'left'
          ? view.leftSince(since)
          : view.joinedSince(since);
    return Array.from({ length: bytes.length / 16 }, (_, i) =>
      hex(bytes.subarray(i * 16, i * 16 + 16)),
    );
  }
}

describe('an account', () => {
  it('lists current memberships and the changes since an account sequence', () => {
    const accounts = new AccountFixture();
    const [one, two, three] = [testId(1, 3), testId(2, 3), testId(3, 3)];
    assert.deepEqual(accounts.apply(encodeMembership(one, 1, true)), {
      is: 'joined',
      user: USER,
      conversation: one,
      sequence: 1,
      accountSequence: 1,
    });
    accounts.apply(encodeMembership(two, 5, true));
    accounts.apply(encodeMembership(one, 9, false));
    accounts.apply(encodeMembership(three, 1, true));
    assert.deepEqual(accounts.ids('open'), [hex(two), hex(three)]);
    assert.deepEqual(accounts.ids('left', 2), [hex(one)]);
    assert.deepEqual(accounts.ids('left', 3), []);
    assert.deepEqual(accounts.ids('joined', 2), [hex(three)]);
    assert.equal(accounts.machine.view(USER)?.accountSequence, 4);
  });

  it('keeps the highest sequence, so repeated or late courier updates have no effect', () => {
    const accounts = new AccountFixture();
    const conversation = testId(1, 3);
    accounts.apply(encodeMembership(conversation, 9, false));
    assert.deepEqual(accounts.apply(encodeMembership(conversation, 4, true)), { is: 'none' });
    assert.deepEqual(accounts.apply(encodeMembership(conversation, 9, false)), { is: 'none' });
    assert.deepEqual(accounts.ids('open'), []);
    assert.equal(accounts.apply(encodeMembership(conversation, 12, true)).is, 'joined');
    assert.deepEqual(accounts.ids('open'), [hex(conversation)]);
    assert.equal(accounts.machine.view(USER)?.accountSequence, 2);
  });

  it('reports a revoked session once and remembers the latest 64 (case 32)', () => {
    const accounts = new AccountFixture();
    for (let i = 1; i <= 70; i++)
      assert.equal(accounts.apply(encodeRevocation(testId(i, 4))).is, 'session-revoked');
    assert.deepEqual(accounts.apply(encodeRevocation(testId(70, 4))), { is: 'none' });
    accounts.restart();
    const revoked = accounts.machine.view(USER)?.revokedSessions() ?? new Uint8Array(0);
    assert.equal(revoked.length, 64 * 16);
    assert.deepEqual(revoked.slice(0, 16), testId(7, 4));
    assert.deepEqual(revoked.slice(-16), testId(70, 4));
  });

  it('uses pages of 256 entries and rewrites only the changed page and the head', () => {
    const accounts = new AccountFixture();
    for (let i = 0; i < 600; i++) accounts.apply(encodeMembership(testId(i, 3), 1, true));
    assert.equal(accounts.flush(), 4);
    assert.equal(accounts.flush(), 0);
    accounts.restart();
    assert.equal(accounts.ids('open').length, 600);
    accounts.apply(encodeMembership(testId(300, 3), 2, false));
    const pages = accounts.machine.takeDirty();
    assert.deepEqual(
      pages.map((page) => page.page).sort((a, b) => a - b),
      [0, 2],
    );
    assert.deepEqual(accounts.ids('left'), [hex(testId(300, 3))]);
  });

  it('stays resident while pinned or not yet durable, even if it changed during the flush', () => {
    const accounts = new AccountFixture();
    const { machine } = accounts;
    machine.pin(USER);
    assert.equal(machine.evict(USER), false);
    machine.unpin(USER);
    accounts.apply(encodeMembership(testId(1, 3), 1, true));
    assert.equal(machine.evict(USER), false);
    machine.takeDirty();
    assert.equal(machine.evict(USER), false, 'what was taken is not durable yet');
    accounts.apply(encodeMembership(testId(2, 3), 1, true));
    machine.onFlushed();
    assert.equal(machine.evict(USER), false);
    assert.equal(machine.takeDirty().length, 2);
    machine.onFlushed();
    assert.equal(machine.evict(USER), true);
    assert.equal(machine.isResident(USER), false);
  });

  it('is evicted in least recently used order', () => {
    const machine = new DirectoryMachine();
    for (let i = 1; i <= 3; i++) machine.load(testId(i), []);
    machine.view(testId(1));
    const order: string[] = [];
    machine.forEachEvictable((user) => order.push(hex(user)) < 2);
    assert.deepEqual(order, [hex(testId(2)), hex(testId(3))]);
  });

  it('matches the bytes of format 1', () => {
    const accounts = new AccountFixture();
    accounts.apply(encodeMembership(testId(0xabcdef, 3), 0x0102030405, true));
    accounts.apply(encodeRevocation(testId(2, 4)));
    const pages = accounts.machine.takeDirty();
    assert.deepEqual(
      pages.map((page) => hex(page.value)),
      [
        `0101000001000000${'0200000000000000'}${hex(testId(2, 4))}${'0200000000000000'}`,
        `0100010000000000${hex(testId(0xabcdef, 3))}${'050403020100'}${'010000000000'}${'01000000'}`,
      ],
    );
  });

  it('is unchanged by any number of flushes and reloads, and equals a plain fold', async () => {
    const step = fc.record({
      conversation: fc.nat(5),
      sequence: fc.integer({ min: 1, max: 8 }),
      joined: fc.boolean(),
      restart: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
        const accounts = new AccountFixture();
        const steady = new AccountFixture();
        const fold = new Map<string, { sequence: number; joined: boolean }>();
        for (const { conversation, sequence, joined, restart } of steps) {
          const raw = testId(conversation, 3);
          const command = encodeMembership(raw, sequence, joined);
          if (restart) accounts.restart();
          assert.deepEqual(accounts.apply(command), steady.apply(command));
          const known = fold.get(hex(raw));
          if (known === undefined || known.sequence < sequence)
            fold.set(hex(raw), { sequence, joined });
        }
        const open = [...fold].filter(([, entry]) => entry.joined).map(([key]) => key);
        assert.deepEqual(accounts.ids('open').sort(), open.sort());
        accounts.flush();
        steady.flush();
        for (const [page, { value }] of steady.stored)
          assert.deepEqual(accounts.stored.get(page)?.value, value);
      }),
      { numRuns: 200 },
    );
  });
});
