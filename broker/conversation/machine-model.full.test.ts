// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import * as fc from 'fast-check';
import { hex } from '../../core/bytes.ts';
import { COMMAND_KIND, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { directConversationRaw, groupConversationRaw } from '../../core/ids.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import type { ApplyResult, DirtyUnit } from './contract.ts';
import { decodeOverlay } from './overlay.ts';
import { ModelIds } from './reference-ids.ts';
import { ModelConversation } from './reference-model.ts';
import type { ModelCommand, Settings } from './reference-commands.ts';
import { listReactors, tallyReactions } from './reactions.ts';
import { testId, buildMarkCommand, buildSendCommand, Shard } from './test-kit.ts';

/** Enough users to make a group store its members in pages. */
const USERS: readonly string[] = Array.from({ length: 24 }, (_, i) => String(i));
const DAY_MS = 24 * 3_600_000;
/** Small enough that a burst reaches this limit. */
const RECENT_IDS_MAX = 160;
const BURST = 90;
const EMOJIS = ['👍', '❤️', '👩🏽‍🚀 and more', 'x'];

interface TestConversation {
  readonly id: Uint8Array;
  readonly pair: readonly string[];
  readonly request: number;
}

const toUserId = (name: string): Uint8Array =>
  name === 'server' ? new Uint8Array(16) : testId(name === 'none' ? 99 : Number(name) + 1);

const PLACES: readonly TestConversation[] = [
  createDirect('0', '1'),
  createDirect('1', '2'),
  createDirect('0', '0'),
  ...[1, 2].map((request) => ({
    id: groupConversationRaw(toUserId('0'), testId(request, 6)),
    pair: [],
    request,
  })),
];

function createDirect(a: string, b: string): TestConversation {
  const pair = a === b ? [a] : [a, b];
  return { id: directConversationRaw(toUserId(a), toUserId(b)), pair, request: 0 };
}

/** Raw random values, which are interpreted based on the state at the time the step runs. */
interface Step {
  readonly place: number;
  readonly by: number;
  readonly what: number;
  readonly a: number;
  readonly b: number;
  readonly c: number;
  readonly waitMs: number;
  /** The housekeeping that the follower performs before applying the entry. */
  readonly chore: number;
  /** Whether the step is proposed while the previous one is still in flight. */
  readonly pipelined: boolean;
}

const step = fc.record({
  place: fc.nat(PLACES.length - 1),
  by: fc.nat(99),
  what: fc.nat(99),
  a: fc.nat(99),
  b: fc.nat(99),
  c: fc.nat(99),
  waitMs: fc.oneof(
    { weight: 30, arbitrary: fc.constantFrom(1, 700, -5) },
    { weight: 8, arbitrary: fc.constant(31_000) },
    { weight: 1, arbitrary: fc.constantFrom(DAY_MS + 2, 3 * DAY_MS, 91 * DAY_MS) },
  ),
  chore: fc.nat(9),
  pipelined: fc.boolean(),
});

function toSettings(bits: number): Settings {
  return {
    historyAll: (bits & 1) !== 0,
    sendAdminsOnly: bits % 7 === 6,
    addMembersToo: (bits & 2) !== 0,
    slowModeMs: bits % 5 === 4 ? 500 : 0,
  };
}

const pickUserName = (number: number): string => USERS[number % USERS.length] ?? '0';

/** Usually picks an authorized user, and sometimes any user. */
function pickCaller(conversation: TestConversation, model: ModelConversation, by: number): string {
  const founders = conversation.pair.length > 0 ? conversation.pair : ['0'];
  const insiders = model.present.length > 0 ? model.present : founders;
  return by >= 90 ? pickUserName(by) : (insiders[by % insiders.length] ?? '0');
}

function generateCommand(
  model: ModelConversation,
  by: string,
  { what, a, b, c }: Step,
): ModelCommand {
  if (what >= 93 || (!model.isDirect && model.head === 0 && what < 80))
    return {
      do: 'create',
      members: USERS.slice(a % 8, (a % 8) + (b % 20)),
      settings: toSettings(c % 8),
      isSealed: b % 3 === 0,
    };
  if (what < 50) return generateSend(model, by, { what, a, b, c });
  if (what < 62) return { do: 'mark', read: a % (model.head + 3), delivered: b % (model.head + 3) };
  if (what < 72)
    return { do: 'add', users: [pickUserName(a), pickUserName(b)], role: c % 9 > 6 ? c % 4 : 0 };
  if (what < 78) return { do: 'remove', user: pickUserName(a) };
  if (what < 82) return { do: 'role', user: pickUserName(a), role: b % 4 };
  if (what < 86) {
    const name = model.mls !== undefined && a % 4 > 0 ? {} : { name: `name ${a % 3}` };
    return { do: 'update', ...name, settings: toSettings(b) };
  }
  if (what < 87)
    return c % 5 === 0 ? { do: 'close' } : { do: 'role', user: pickUserName(a % 6), role: 2 };
  if (what < 88 && model.head > 0)
    return { do: 'trim', deletes: a % 3 > 0, sequence: 1 + (b % (model.head + 1)) };
  if (what >= 90) return { do: 'hide', sequence: a % (model.head + 2) };
  if (what < 89) return { do: 'mine', archived: a % 2 === 0, clearedThrough: b % 9 };
  return { do: 'block', blocked: a % 4 === 0 };
}

function generateSend(
  model: ModelConversation,
  by: string,
  { what, a, b, c }: Pick<Step, 'what' | 'a' | 'b' | 'c'>,
): ModelCommand {
  const outbox = a % 6 === 0 ? '' : `${by}${a % 2}`;
  const last = model.lastAccepted(by, outbox);
  const isFresh = b % 4 !== 0;
  const clientSeq = isFresh
    ? last + 1 + (b % 9 === 0 ? 2 : 0)
    : Math.max(0, last - Math.floor(b / 8));
  const target = 1 + (c % (model.head + 2));
  const { mls: keys = { mlsEpoch: 0, mlsCommit: 0 } } = model;
  const isCommit = keys.mlsCommit < keys.mlsEpoch || model.head === 0 ? a % 5 > 0 : a % 5 === 0;
  const mlsEpoch = isCommit ? keys.mlsEpoch : keys.mlsCommit;
  const isSealed = model.mls === undefined ? c % (model.head === 0 ? 3 : 19) === 0 : c % 5 > 0;
  const kind = isSealed
    ? 'sealed'
    : what < 28
      ? 'message'
      : what < 35
        ? 'edit'
        : what < 39
          ? 'delete'
          : what < 46
            ? 'reaction'
            : 'pin';
  const changes = {
    target: c % 3 === 0 ? Math.max(1, last - (c % 4)) : target,
    targetIsClientSeq: c % 3 === 0,
  };
  return {
    do: 'send',
    kind,
    text: c % 10 === 0 && !isFresh ? 'other' : 'text',
    emoji: EMOJIS[b % EMOJIS.length] ?? '',
    removes: a % 3 === 0,
    outbox,
    clientSeq: outbox === '' ? b % 12 : clientSeq,
    after: isFresh && c % 8 !== 0 ? last : c % 5,
    // Some messages are replies.
    ...(kind === 'message'
      ? { target: c % 4 === 0 ? target : 0, targetIsClientSeq: false }
      : kind === 'sealed'
        ? { target: b % 13 === 0 ? target : mlsEpoch, targetIsClientSeq: false }
        : changes),
    isCommit,
    mentions: c % 4 === 1 ? [pickUserName(c % 6), pickUserName(a), pickUserName(a)] : [],
    mentionAll: c % 11 === 0,
    silent: a % 10 === 0,
    veto: b % 17 === 0,
    direct: c % 9 !== 0,
  };
}

function encodeModelCommand(
  conversation: TestConversation,
  by: string,
  order: ModelCommand,
): Uint8Array {
  const key = conversation.id;
  const caller = toUserId(by);
  const header = { timeMs: 0, key, caller };
  const { kind: _, ...kinds } = { ...COMMAND_KIND, kind: 0 };
  switch (order.do) {
    case 'send':
      return encodeModelSend(conversation, by, order);
    case 'trim': {
      const { deletes, sequence: through } = order;
      const from = deletes ? through : 1;
      return encodeCommand({
        ...header,
        kind: kinds.trim,
        caller: toUserId('server'),
        deletes,
        from,
        through,
        dueMs: 0,
      });
    }
    case 'mark':
      return buildMarkCommand(key, caller, order);
    case 'create':
      return encodeCommand({
        ...header,
        kind: kinds.createGroup,
        requestId: testId(conversation.request, 6),
        name: order.isSealed ? '' : 'a group',
        members: order.members.map(toUserId),
        settings: order.settings,
        isSealed: order.isSealed,
      });
    case 'add': {
      const users = order.users.map(toUserId);
      return encodeCommand({ ...header, kind: kinds.addMembers, users, role: order.role });
    }
    case 'remove':
      return encodeCommand({ ...header, kind: kinds.removeMember, user: toUserId(order.user) });
    case 'role': {
      const { role } = order;
      return encodeCommand({ ...header, kind: kinds.setRole, user: toUserId(order.user), role });
    }
    case 'update': {
      const { do: _order, ...change } = order;
      const kind = kinds.updateConversation;
      return encodeCommand({ ...header, kind, ...change, ifVersion: 0 });
    }
    case 'close':
      return encodeCommand({ ...header, kind: kinds.closeConversation });
    case 'mine': {
      const { archived, clearedThrough } = order;
      return encodeCommand({ ...header, kind: kinds.setMyState, archived, clearedThrough });
    }
    case 'hide':
      return encodeCommand({ ...header, kind: kinds.hideMessage, sequence: order.sequence });
    case 'block': {
      const peer = toUserId(getPeer(conversation, by));
      return encodeCommand({ ...header, kind: kinds.setBlock, peer, blocked: order.blocked });
    }
  }
}

function getPeer(conversation: TestConversation, by: string): string {
  return conversation.pair.find((name) => name !== by) ?? conversation.pair[0] ?? 'none';
}

function encodeModelSend(
  conversation: TestConversation,
  by: string,
  order: Extract<ModelCommand, { do: 'send' }>,
): Uint8Array {
  const bits =
    (order.mentionAll ? SEND_FLAG.mentionAll : 0) |
    (order.silent ? SEND_FLAG.silent : 0) |
    (order.veto ? SEND_FLAG.veto : 0) |
    (order.targetIsClientSeq ? SEND_FLAG.targetIsClientSeq : 0) |
    (order.kind === 'sealed' && !order.silent ? SEND_FLAG.countable : 0) |
    (order.kind === 'sealed' && order.isCommit ? SEND_FLAG.mlsCommit : 0) |
    ((order.kind === 'reaction' || order.kind === 'pin') && order.removes ? SEND_FLAG.remove : 0);
  const command = buildSendCommand({
    to: conversation.id,
    from: toUserId(by),
    text: order.text,
    clientSeq: order.clientSeq,
    after: order.after,
    target: order.target,
    flags: bits,
    bodyKind: BODY_KIND[order.kind],
    ...(order.kind === 'reaction' ? { emoji: order.emoji } : {}),
    mentions: order.mentions.map(toUserId),
    ...(order.outbox === '' ? {} : { outbox: testId(Number(order.outbox), 7) }),
    ...(order.direct && conversation.pair.length > 0
      ? { peer: toUserId(getPeer(conversation, by)) }
      : {}),
  });
  return order.veto ? withBody(command, 'MEDIA_UNKNOWN') : command;
}

/** A veto has the same number and hash as the send that it replaces, and its body is the rejection reason. */
function withBody(command: Uint8Array, body: string): Uint8Array {
  const mentions = new DataView(command.buffer, command.byteOffset).getUint16(58, true);
  const text = new TextEncoder().encode(body);
  const bytes = new Uint8Array(168 + mentions * 16 + text.length);
  bytes.set(command.subarray(0, 168 + mentions * 16));
  bytes.set(text, 168 + mentions * 16);
  return bytes;
}

function formatResult(applied: ApplyResult): string {
  const { answer } = applied;
  if (answer.is === 'commit') return `${answer.replayed ? 'replay' : 'commit'} ${answer.sequence}`;
  return answer.reason === 'OUT_OF_ORDER'
    ? `OUT_OF_ORDER ${answer.details['lastAccepted']}`
    : answer.reason;
}

/** A leader that keeps everything in memory, a follower that evicts whatever it can, and the model. */
class ModelFixture {
  readonly leader: Shard = new Shard({ recentIdsMax: RECENT_IDS_MAX });
  readonly follower: Shard = new Shard({ recentIdsMax: RECENT_IDS_MAX });
  readonly models: readonly ModelConversation[];
  #waiting: { readonly entry: Uint8Array; readonly check: (applied: ApplyResult) => void }[] = [];
  #taken: readonly DirtyUnit[] | undefined;

  constructor(membersMax: number) {
    const ids = new ModelIds(RECENT_IDS_MAX);
    this.models = PLACES.map((place) => new ModelConversation(place.pair, membersMax, ids));
    for (const shard of [this.leader, this.follower]) shard.settings({ membersMax, editsMax: 3 });
  }

  step(step: Step): void {
    const place = PLACES[step.place];
    const model = this.models[step.place];
    assert.ok(place !== undefined && model !== undefined);
    if (!step.pipelined) this.settle();
    const by = pickCaller(place, model, step.by);
    // Users cannot have seen in-flight rows, so clamp the marker to the current head.
    const drawn = generateCommand(model, by, step);
    const order =
      drawn.do === 'mark' && this.#waiting.length > 0
        ? { ...drawn, read: Math.min(drawn.read, model.head) }
        : drawn;
    this.leader.nowMs += step.waitMs;
    this.#propose({ place, model, by }, order, step.chore);
    if (order.do !== 'send' || order.outbox !== '' || order.kind !== 'message' || step.chore > 3)
      return;
    // A service publishes more messages than the key ring can hold. The IDs overlap with those from its earlier bursts.
    for (let i = 0; i < BURST; i++)
      this.#propose({ place, model, by }, { ...order, clientSeq: step.c + i }, 9);
  }

  #propose(
    { place, model, by }: { place: TestConversation; model: ModelConversation; by: string },
    order: ModelCommand,
    chore: number,
  ): void {
    const stampMs = this.leader.nowMs + 1;
    const entry = this.leader.propose(encodeModelCommand(place, by, order));
    const check = (applied: ApplyResult): void => {
      this.#chore(chore);
      assert.equal(formatResult(applied), model.apply(by, order, stampMs), JSON.stringify(order));
      this.follower.loadPrerequisites(entry);
      this.follower.machine.pin(entry);
      const followed = this.follower.commit(entry);
      assert.deepEqual(followed, applied);
    };
    this.#waiting.push({ entry, check });
  }

  settle(): void {
    for (const { entry, check } of this.#waiting) check(this.leader.commit(entry));
    this.#waiting = [];
  }

  compare(): void {
    for (const [i, place] of PLACES.entries()) {
      const model = this.models[i];
      assert.ok(model !== undefined);
      for (const shard of [this.leader, this.follower]) compareView(shard, place, model);
    }
    assert.equal(this.leader.machine.effectsChecksum, this.follower.machine.effectsChecksum);
    this.leader.flush();
    this.#endFlush();
    this.follower.flush();
    assert.deepEqual(dumpStoredUnits(this.follower), dumpStoredUnits(this.leader));
  }

  #chore(chore: number): void {
    const { follower } = this;
    if (chore === 0) this.#endFlush();
    if (chore === 0) follower.restart();
    if (chore === 1) {
      this.#endFlush();
      this.#taken = follower.machine.takeDirty();
    }
    if (chore === 2) this.#endFlush();
    if (chore >= 3 && chore <= 5) for (const place of PLACES) follower.machine.evict(place.id);
  }

  /** Completes the flush late, after more entries have been applied. */
  #endFlush(): void {
    if (this.#taken === undefined) return;
    this.follower.store(this.#taken);
    this.follower.machine.onFlushed();
    this.#taken = undefined;
  }
}

function dumpStoredUnits(shard: Shard): string[] {
  const all: string[] = [];
  for (const [conversation, units] of shard.stored)
    for (const [key, unit] of units) all.push(`${conversation} ${key} ${hex(unit.value)}`);
  return all.sort();
}

function compareView(shard: Shard, conversation: TestConversation, model: ModelConversation): void {
  if (!shard.machine.isResident(conversation.id)) shard.load(conversation.id);
  const view = shard.machine.view(conversation.id);
  if (model.head === 0) {
    assert.equal(view, undefined);
    return;
  }
  assert.ok(view !== undefined);
  assert.equal(view.head, model.head);
  assert.equal(view.messageCount, model.rows.filter((row) => row.counts).length);
  assert.equal(view.memberCount, model.present.length);
  assert.equal(view.closed, model.isClosed);
  assert.equal(view.overlayCount, model.changes.size);
  assert.deepEqual(view.keys, model.mls);
  assert.deepEqual(view.pins, [...model.pins.keys()]);
  if (!model.isDirect) assert.equal(view.name, model.name);
  const members: string[] = [];
  view.forEachMember((raw) => {
    members.push(hex(raw));
    return undefined;
  });
  assert.deepEqual(
    members,
    model.isDirect
      ? model.present.map((name) => hex(toUserId(name))).sort()
      : model.present.map((name) => hex(toUserId(name))),
  );
  for (const name of USERS) {
    compareMember(shard, conversation, model, name);
    const from = Math.max(1, model.head - 4);
    const receipts = view.computeReceipts({ from, through: model.head });
    for (let sequence = from; sequence <= model.head; sequence++) {
      const { of, delivered, read } = receipts.counts(sequence, toUserId(name), toUserId(name));
      assert.deepEqual({ of, delivered, read }, model.countReceipts(sequence, name));
    }
  }
  compareRows(shard, conversation, model);
}

function compareMember(
  shard: Shard,
  conversation: TestConversation,
  model: ModelConversation,
  name: string,
): void {
  const view = shard.machine.view(conversation.id);
  const member = model.members.get(name);
  const raw = toUserId(name);
  assert.equal(
    view?.getMembership(raw),
    member === undefined ? undefined : member.isPresent ? 'member' : 'left',
  );
  const me = view?.me(raw);
  if (member === undefined || !member.isPresent) {
    assert.equal(me, undefined);
    return;
  }
  assert.deepEqual(
    {
      role: me?.role,
      read: me?.readThrough,
      delivered: me?.deliveredThrough,
      historyFrom: me?.historyFrom,
      unread: me?.unreadCount,
      mentions: me?.mentionCount,
      archived: me?.archived,
      cleared: me?.clearedThrough,
      hidden: me?.hidden,
    },
    {
      role: member.role,
      read: member.read,
      delivered: member.delivered,
      historyFrom: Math.max(member.historyFrom, model.firstKept, member.cleared + 1),
      unread: model.countUnread(name),
      mentions: model.countMentions(name),
      archived: member.archived,
      cleared: member.cleared,
      hidden: [...member.hidden].filter((each) => each >= model.firstKept).sort((x, y) => x - y),
    },
  );
}

function compareRows(shard: Shard, conversation: TestConversation, model: ModelConversation): void {
  const key = conversation.id.join();
  const rows = shard.rows.get(key) ?? [];
  let ordinal = 0;
  for (const [i, bytes] of rows.entries()) {
    const row = new RowView(bytes);
    const expected = model.rows[i];
    if (expected?.counts) ordinal += 1;
    assert.deepEqual(
      [row.sequence, row.timeMs, row.ordinal, hex(row.sender)],
      [i + 1, expected?.timeMs, ordinal, hex(toUserId(expected?.by ?? ''))],
    );
  }
  for (const [sequence, change] of model.changes) {
    const overlay = decodeOverlay(shard.overlays.get(`${key}/${sequence}`) ?? new Uint8Array(0));
    assert.equal(overlay.deleted, change.deletedBy > 0);
    assert.deepEqual(overlay.editSequences, change.edits);
    assert.equal(overlay.editCount, change.edits.length);
    assert.equal(overlay.changeSequence, change.last);
    assert.equal(overlay.body.length > 0, change.deletedBy === 0 && change.edits.length > 0);
    const view = shard.machine.view(conversation.id);
    const reactions = listReactors(overlay.rest, { from: 0, limit: 99, emoji: '' }).flatMap(
      ({ slot, emojis }) =>
        emojis.map((emoji) => `${emoji} ${hex(view?.getUserAt(slot) ?? new Uint8Array(0))}`),
    );
    const expected = [...change.reactions].flatMap(([emoji, who]) =>
      [...who].map((name) => `${emoji} ${hex(toUserId(name))}`),
    );
    assert.deepEqual(reactions.sort(), expected.sort());
    assert.deepEqual(
      tallyReactions(overlay.rest, -1).map(({ emoji, count }) => [emoji, count]),
      [...change.reactions].map(([emoji, who]) => [emoji, who.size]),
    );
  }
}

describe('the conversation machine', () => {
  const title =
    'answers, counts and orders as the model does, and a replica that forgets and reloads stays equal in every byte';
  for (const [membersMax, where] of [
    [4, 'members in the header'],
    [20, 'members in pages'],
  ] as const)
    it(`${title} (${where}; R036, R138, R139, R140; cases 17, 43, 45)`, async () => {
      await fc.assert(
        fc.property(fc.array(step, { minLength: 1, maxLength: 200, size: 'max' }), (steps) => {
          const trio = new ModelFixture(membersMax);
          for (const step of steps) trio.step(step);
          trio.settle();
          trio.compare();
        }),
        { numRuns: 40 },
      );
    });

  it('agrees with the model that a hidden mention stays dismissed after the history is cleared', () => {
    const trio = new ModelFixture(4);
    const base = { place: 0, by: 1, a: 1, b: 1, c: 1, waitMs: 1, chore: 9, pipelined: false };
    const mention = { ...base, by: 0, what: 0 };
    const hide = { ...base, what: 90 };
    const clear = { ...base, what: 88 };
    const counts = [mention, hide, clear].map((next) => {
      trio.step(next);
      trio.settle();
      trio.compare();
      return trio.models[0]?.countMentions('1');
    });
    assert.deepEqual(counts, [1, 0, 0]);
    assert.equal(trio.models[0]?.members.get('1')?.cleared, 1);
  });
});
