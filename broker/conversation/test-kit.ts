/**
 * Shared test helpers for this module: a state machine with some users, and commands encoded the same way that a
 * gateway encodes them.
 */
import assert from 'node:assert/strict';
import {
  COMMAND_KIND,
  commandKey,
  commandKind,
  encodeSend,
  NO_ID,
  SEND_FLAG,
  stampCommand,
  type CreateInviteCommand,
  type GroupSettings,
  type SendCommand,
  type SetMyStateCommand,
  type UpdateConversationCommand,
} from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { directConversationRaw, groupConversationRaw } from '../../core/ids.ts';
import { hashPayload } from '../../core/commands/payload-hash.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import { utf8 } from '../../core/bytes.ts';
import type { Reason } from '../../core/errors.ts';
import {
  THREAD_INDEX_TARGET,
  type ApplyResult,
  type ConversationView,
  type DirtyUnit,
  type MyView,
} from './contract.ts';
import { FEATURE_LEVEL_MAX } from './features.ts';
import { type ConversationMachineOptions, PackedConversationMachine } from './machine.ts';
import { THREAD_INDEX_SEQUENCE } from './thread-index.ts';

const ROWS_AT_ONCE = 3;

export const OPEN_GROUP: GroupSettings = {
  historyAll: false,
  sendAdminsOnly: false,
  addMembersToo: false,
  slowModeMs: 0,
};

/** Returns a deterministic 16-byte ID. */
export function testId(number: number, space = 1): Uint8Array {
  const raw = new Uint8Array(16).fill(space);
  new DataView(raw.buffer).setUint32(12, number, false);
  return raw;
}

export interface SendOptions {
  readonly to: Uint8Array;
  readonly from: Uint8Array;
  readonly peer?: Uint8Array;
  readonly text?: string;
  /** Overrides `text`, for tests of code that parses the body. */
  readonly body?: Uint8Array;
  readonly outbox?: Uint8Array;
  readonly clientSeq?: number;
  readonly after?: number;
  readonly clientMessageId?: Uint8Array;
  readonly flags?: number;
  readonly bodyKind?: SendCommand['bodyKind'];
  readonly target?: number;
  readonly mentions?: readonly Uint8Array[];
  readonly expireAfterS?: number;
  readonly threadRoot?: number;
  readonly pollShape?: number;
  /** Only used for reactions. */
  readonly emoji?: string;
}

const HASH_KEY: Uint8Array = new Uint8Array(32).fill(7);

export function buildSendCommand(options: SendOptions): Uint8Array {
  const { outbox, peer } = options;
  const clientMessageId = options.clientMessageId ?? testId(options.clientSeq ?? 0, 9);
  const bodyKind = options.bodyKind ?? BODY_KIND.message;
  const body = options.body ?? utf8(options.text ?? 'hello');
  const mentions =
    options.emoji === undefined
      ? new Uint8Array((options.mentions ?? []).flatMap((user) => [...user]))
      : padBytes(utf8(options.emoji));
  return encodeSend({
    timeMs: 0,
    key: options.to,
    caller: options.from,
    flags:
      (options.flags ?? 0) |
      (bodyKind === BODY_KIND.message ? SEND_FLAG.countable : 0) |
      (outbox === undefined ? 0 : SEND_FLAG.outbox) |
      (peer === undefined ? 0 : SEND_FLAG.direct),
    bodyKind,
    clientSeq: options.clientSeq ?? 0,
    after: options.after ?? 0,
    target: options.target ?? 0,
    device: testId(1, 8),
    outbox: outbox ?? NO_ID,
    clientMessageId,
    payloadHash: hashPayload(HASH_KEY, clientMessageId, body),
    peer: peer ?? NO_ID,
    expireAfterS: options.expireAfterS ?? 0,
    threadRoot: options.threadRoot ?? 0,
    pollShape: options.pollShape ?? 0,
    mentions: mentions.length === 0 ? new Uint8Array(0) : mentions,
    body,
  });
}

function padBytes(bytes: Uint8Array): Uint8Array {
  const filled = new Uint8Array(Math.ceil(bytes.length / 16) * 16);
  filled.set(bytes);
  return filled;
}

/** Uses ordinary memory unless the options override it. */
export function createConversationMachine(
  options: Partial<ConversationMachineOptions> = {},
): PackedConversationMachine {
  return new PackedConversationMachine(options);
}

/**
 * A shard's state machine together with its stored units and rows, managed the same way as in the runtime. For each
 * command, it loads and pins the required state, assigns a timestamp, fills in the remaining fields if the command is a
 * marker update, and then applies the command.
 */
export class Shard {
  machine: PackedConversationMachine;
  readonly stored: Map<string, Map<string, DirtyUnit>> = new Map();
  /** How far the timestamps are ahead of the clock. */
  aheadMs = 0;
  readonly rows: Map<string, Uint8Array[]> = new Map();
  readonly overlays: Map<string, Uint8Array> = new Map();
  index = 0;
  nowMs = 1_700_000_000_000;
  #outboxNumber = 0;

  readonly #options: Partial<ConversationMachineOptions>;

  constructor(options: Partial<ConversationMachineOptions> = {}) {
    this.#options = options;
    this.machine = createConversationMachine(options);
  }

  apply(command: Uint8Array): ApplyResult {
    return this.commit(this.propose(command));
  }

  /** Runs all the steps that come before the log append, and returns the command in the form in which it would be appended. */
  propose(command: Uint8Array): Uint8Array {
    const key = commandKey(command);
    this.loadPrerequisites(command);
    this.machine.pin(command);
    let entry = command;
    if (commandKind(command) === COMMAND_KIND.mark) {
      const range = this.machine.getMarkerScanRange(command);
      if (range !== undefined) entry = this.#complete(command, key, range);
    }
    stampCommand(entry, ++this.nowMs, this.aheadMs);
    return entry;
  }

  /** Passes in the rows a few at a time, like a real store does. */
  #complete(
    command: Uint8Array,
    key: Uint8Array,
    { from, to }: { readonly from: number; readonly to: number },
  ): Uint8Array {
    const tally = this.machine.startTally(command);
    const rows = this.rows.get(key.join()) ?? [];
    for (let at = from; at < to; at += ROWS_AT_ONCE)
      tally?.add(rows.slice(at, Math.min(at + ROWS_AT_ONCE, to)));
    return this.machine.completeMarker(command, tally);
  }

  loadPrerequisites(command: Uint8Array): void {
    const key = commandKey(command);
    for (;;) {
      const needs = this.machine.getPrerequisites(command);
      if (!needs.conversation && needs.target === 0) return;
      if (needs.conversation) this.load(key);
      else this.loadTarget(key, needs.target);
    }
  }

  commit(entry: Uint8Array): ApplyResult {
    const applied = this.machine.apply(++this.index, entry);
    const key = applied.conversation.join();
    const rows = this.rows.get(key) ?? [];
    this.rows.set(key, rows);
    if (applied.row !== undefined) {
      assert.equal(new RowView(applied.row).sequence, rows.length + 1);
      rows.push(applied.row);
    }
    if (applied.overlay !== undefined)
      this.overlays.set(`${key}/${applied.overlay.sequence}`, applied.overlay.value);
    if (applied.thread !== undefined) {
      this.overlays.set(`${key}/${applied.thread.root}`, applied.thread.overlay);
      this.overlays.set(`${key}/${THREAD_INDEX_SEQUENCE}`, applied.thread.index);
    }
    return applied;
  }

  load(conversation: Uint8Array): void {
    this.machine.load(conversation, [...(this.stored.get(conversation.join())?.values() ?? [])]);
  }

  loadTarget(conversation: Uint8Array, target: number): void {
    const key = conversation.join();
    const isIndex = target === THREAD_INDEX_TARGET;
    const sequence = isIndex ? THREAD_INDEX_SEQUENCE : target;
    const row = isIndex ? new Uint8Array(0) : this.rows.get(key)?.[sequence - 1];
    assert.ok(row !== undefined);
    const overlay = this.overlays.get(`${key}/${sequence}`) ?? new Uint8Array(0);
    this.machine.loadTarget(conversation, { sequence, row, overlay });
  }

  flush(): readonly DirtyUnit[] {
    const units = this.machine.takeDirty();
    this.store(units);
    this.machine.onFlushed();
    return units;
  }

  store(units: readonly DirtyUnit[]): void {
    for (const unit of units) {
      const key = unit.conversation.join();
      const units = this.stored.get(key) ?? new Map<string, DirtyUnit>();
      this.stored.set(key, units);
      const name = `${unit.kind}/${unit.page}/${unit.user.join()}`;
      if (unit.value.length === 0) units.delete(name);
      else units.set(name, unit);
    }
  }

  /** Simulates a restart by flushing and then discarding all in-memory state. */
  restart(): void {
    this.flush();
    const { effectsChecksum } = this.machine;
    this.machine = createConversationMachine({ ...this.#options, effectsChecksum });
    for (const units of this.stored.values()) {
      const sorted = [...units.values()].sort((a, b) => a.kind - b.kind || a.page - b.page);
      const [first] = sorted;
      if (first?.value[1] === 3) this.machine.load(first.conversation, sorted);
    }
  }

  createOutbox(): Uint8Array {
    return testId(++this.#outboxNumber, 7);
  }

  send(options: SendOptions): ApplyResult {
    return this.apply(buildSendCommand(options));
  }

  mark(
    conversation: Uint8Array,
    user: Uint8Array,
    marks: Parameters<typeof buildMarkCommand>[2],
  ): ApplyResult {
    return this.apply(buildMarkCommand(conversation, user, marks));
  }

  createGroup(
    creator: Uint8Array,
    members: readonly Uint8Array[],
    { isSealed = false, ...settings }: Partial<GroupSettings> & { isSealed?: boolean } = {},
    request = 1,
  ): { readonly id: Uint8Array; readonly applied: ApplyResult } {
    const requestId = testId(request, 6);
    const id = groupConversationRaw(creator, requestId);
    const applied = this.apply(
      encodeCommand({
        kind: COMMAND_KIND.createGroup,
        timeMs: 0,
        key: id,
        caller: creator,
        requestId,
        name: isSealed ? '' : 'a group',
        members,
        settings: { ...OPEN_GROUP, ...settings },
        isSealed,
      }),
    );
    return { id, applied };
  }

  add(id: Uint8Array, caller: Uint8Array, users: readonly Uint8Array[], role = 0): ApplyResult {
    const kind = COMMAND_KIND.addMembers;
    return this.apply(encodeCommand({ kind, timeMs: 0, key: id, caller, users, role }));
  }

  remove(id: Uint8Array, caller: Uint8Array, user: Uint8Array): ApplyResult {
    const kind = COMMAND_KIND.removeMember;
    return this.apply(encodeCommand({ kind, timeMs: 0, key: id, caller, user }));
  }

  setRole(id: Uint8Array, caller: Uint8Array, user: Uint8Array, role: number): ApplyResult {
    const kind = COMMAND_KIND.setRole;
    return this.apply(encodeCommand({ kind, timeMs: 0, key: id, caller, user, role }));
  }

  update(
    id: Uint8Array,
    caller: Uint8Array,
    change: Partial<
      Pick<
        UpdateConversationCommand,
        | 'name'
        | 'description'
        | 'pictureMediaId'
        | 'settings'
        | 'keepMs'
        | 'encrypt'
        | 'properties'
        | 'peer'
        | 'ifVersion'
      >
    >,
  ): ApplyResult {
    const kind = COMMAND_KIND.updateConversation;
    return this.apply(encodeCommand({ kind, timeMs: 0, key: id, caller, ifVersion: 0, ...change }));
  }

  close(id: Uint8Array, caller: Uint8Array): ApplyResult {
    const kind = COMMAND_KIND.closeConversation;
    return this.apply(encodeCommand({ kind, timeMs: 0, key: id, caller }));
  }

  setMyState(
    id: Uint8Array,
    caller: Uint8Array,
    state: Omit<SetMyStateCommand, 'kind' | 'timeMs' | 'key' | 'caller'>,
  ): ApplyResult {
    const kind = COMMAND_KIND.setMyState;
    return this.apply(encodeCommand({ kind, timeMs: 0, key: id, caller, ...state }));
  }

  /** Simulates the leader expiring a single message, or all messages up to a given sequence number. */
  trim(id: Uint8Array, trim: { deletes: boolean; from: number; through: number }): ApplyResult {
    const kind = COMMAND_KIND.trim;
    return this.apply(
      encodeCommand({ kind, timeMs: 0, key: id, caller: NO_ID, dueMs: 0, ...trim }),
    );
  }

  hide(key: Uint8Array, caller: Uint8Array, sequence: number): ApplyResult {
    const kind = COMMAND_KIND.hideMessage;
    return this.apply(encodeCommand({ kind, timeMs: 0, key, caller, sequence }));
  }

  invite(
    key: Uint8Array,
    caller: Uint8Array,
    invite: Partial<Omit<CreateInviteCommand, 'kind' | 'key' | 'caller'>> = {},
  ): ApplyResult {
    const kind = COMMAND_KIND.createInvite;
    const limits = { target: NO_ID, usesMax: 0, expireTimeMs: 0 };
    const names = { invite: testId(1, 5), secret: testId(1, 5).slice(8) };
    return this.apply(
      encodeCommand({ kind, timeMs: 0, key, caller, ...names, ...limits, ...invite }),
    );
  }

  revokeInvite(
    key: Uint8Array,
    caller: Uint8Array,
    invite: Uint8Array = testId(1, 5),
  ): ApplyResult {
    const kind = COMMAND_KIND.revokeInvite;
    return this.apply(encodeCommand({ kind, timeMs: 0, key, caller, invite }));
  }

  accept(
    key: Uint8Array,
    caller: Uint8Array,
    how: { readonly secret?: Uint8Array; readonly isGuest?: boolean } = {},
  ): ApplyResult {
    const { secret = testId(1, 5).slice(8), isGuest = false } = how;
    const kind = COMMAND_KIND.acceptInvite;
    return this.apply(encodeCommand({ kind, timeMs: 0, key, caller, secret, isGuest }));
  }

  block(caller: Uint8Array, peer: Uint8Array, blocked: boolean): ApplyResult {
    const key = directConversationRaw(caller, peer);
    const kind = COMMAND_KIND.setBlock;
    return this.apply(encodeCommand({ kind, timeMs: 0, key, caller, peer, blocked }));
  }

  settings(settings: {
    membersMax?: number;
    channelMembersMax?: number;
    editWindowMs?: number;
    editsMax?: number;
    featureLevel?: number;
  }): ApplyResult {
    return this.apply(
      encodeCommand({
        kind: COMMAND_KIND.shardSettings,
        timeMs: 0,
        key: testId(0, 5),
        caller: NO_ID,
        clusterId: testId(1, 4),
        epoch: 1_700_000_000,
        membersMax: settings.membersMax ?? 500,
        channelMembersMax: settings.channelMembersMax,
        editWindowMs: settings.editWindowMs ?? 48 * 3_600_000,
        editsMax: settings.editsMax ?? 100,
        featureLevel: settings.featureLevel ?? FEATURE_LEVEL_MAX,
        hashKey: HASH_KEY,
      }),
    );
  }

  getMyView(conversation: Uint8Array, user: Uint8Array): MyView {
    if (!this.machine.isResident(conversation)) this.load(conversation);
    const me = this.machine.view(conversation)?.me(user);
    assert.ok(me !== undefined);
    return me;
  }
}

/** Returns the `of`, `delivered` and `read` counts for one row. */
export function getReceiptCounts(
  view: ConversationView | undefined,
  row: { readonly sequence: number; readonly sender: Uint8Array; readonly viewer?: Uint8Array },
): { readonly of: number; readonly delivered: number; readonly read: number } {
  const { sequence, sender, viewer = sender } = row;
  const counter = view?.computeReceipts({ from: sequence, through: sequence });
  const { of, delivered, read } = counter?.counts(sequence, sender, viewer) ?? assert.fail();
  return { of, delivered, read };
}

export function buildMarkCommand(
  conversation: Uint8Array,
  user: Uint8Array,
  marks: { readonly read?: number; readonly delivered?: number; readonly hidesReads?: boolean },
): Uint8Array {
  return encodeCommand({
    kind: COMMAND_KIND.mark,
    timeMs: 0,
    key: conversation,
    caller: user,
    deliveredThrough: marks.delivered ?? 0,
    readThrough: marks.read ?? 0,
    hidesReads: marks.hidesReads ?? false,
  });
}

/** A direct conversation between two users, with an outbox that numbers the sender's messages automatically. */
export class DirectFixture {
  readonly shard: Shard;
  readonly a: Uint8Array = testId(1);
  readonly b: Uint8Array = testId(2);
  readonly id: Uint8Array = directConversationRaw(this.a, this.b);
  readonly #numbers: Map<string, { outbox: Uint8Array; last: number }> = new Map();

  constructor(shard: Shard = new Shard()) {
    this.shard = shard;
  }

  send(from: Uint8Array, options: Partial<SendOptions> = {}): ApplyResult {
    const key = from.join();
    const numbers = this.#numbers.get(key) ?? { outbox: this.shard.createOutbox(), last: 0 };
    this.#numbers.set(key, numbers);
    const clientSeq = numbers.last + 1;
    const applied = this.shard.send({
      to: this.id,
      from,
      peer: from === this.a ? this.b : this.a,
      outbox: numbers.outbox,
      clientSeq,
      after: numbers.last,
      ...options,
    });
    if (applied.answer.is === 'commit') numbers.last = clientSeq;
    return applied;
  }

  getOutbox(user: Uint8Array): Uint8Array {
    const numbers = this.#numbers.get(user.join());
    assert.ok(numbers !== undefined);
    return numbers.outbox;
  }
}

export function getSequence(applied: ApplyResult): number {
  assert.equal(applied.answer.is, 'commit', JSON.stringify(applied.answer));
  return applied.answer.is === 'commit' ? applied.answer.sequence : 0;
}

/** Asserts that the command was rejected for the given reason and that nothing was appended. */
export function assertRejected(applied: ApplyResult, reason: Reason, details?: object): void {
  assert.equal(applied.answer.is, 'refused', JSON.stringify(applied.answer));
  if (applied.answer.is !== 'refused') return;
  assert.equal(applied.answer.reason, reason);
  if (details !== undefined) assert.deepEqual(applied.answer.details, details);
  assert.equal(applied.row, undefined);
  assert.equal(applied.overlay, undefined);
}

/** Asserts that a retry returned the original result and did not append a row. */
export function assertReplayed(applied: ApplyResult, original: ApplyResult): void {
  assert.deepEqual(applied.answer, { ...original.answer, replayed: true });
  assert.equal(applied.row, undefined);
}
