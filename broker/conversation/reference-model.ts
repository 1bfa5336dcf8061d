/**
 * A reference model of the conversation state machine, built from plain arrays and objects. It is written from the
 * contract, not from the implementation, and favors clarity over speed. Results are returned as strings. For tests
 * only.
 */
import { ROLE } from '../../core/commands/facts.ts';
import type { ModelIds } from './reference-ids.ts';
import type { Change, KeyState, ModelMember, ModelRow, Window } from './reference-state.ts';
import {
  DEFAULT_SETTINGS,
  getSendContent,
  getSendKey,
  checkEncryption,
  type ModelCommand,
  type Settings,
} from './reference-commands.ts';

const DAY_MS = 24 * 3_600_000;

export class ModelConversation {
  readonly isDirect: boolean;
  /** The two participants in a direct conversation. Empty for a group. */
  readonly pair: readonly string[];
  readonly rows: ModelRow[] = [];
  readonly members: Map<string, ModelMember> = new Map();
  readonly windows: Map<string, Window> = new Map();
  readonly changes: Map<number, Change> = new Map();
  /** Maps each pinned message to the row that pinned it. */
  readonly pins: Map<number, { last: number; lastMs: number }> = new Map();
  readonly lastMessageMs: Map<string, number> = new Map();
  readonly blockedBy: Set<string> = new Set();
  /** The frozen markers that the other user sees while a block is in effect. */
  #frozen: ReadonlyMap<string, { readonly read: number; readonly delivered: number }> = new Map();
  settings: Settings = { ...DEFAULT_SETTINGS };
  /** Rows before this sequence number have been removed. */
  firstKept = 0;
  name = 'a group';
  mls: KeyState | undefined;
  isClosed = false;
  isKnown = false;
  lastMs = 0;
  /**
   * The leader's clock, used for slow mode. If it falls behind the row timestamps, those timestamps stop advancing
   * until it catches up.
   */
  #clockMs = 0;
  readonly #membersMax: number;
  readonly #ids: ModelIds;

  constructor(pair: readonly string[], membersMax: number, ids: ModelIds) {
    this.isDirect = pair.length > 0;
    this.pair = pair;
    this.#membersMax = membersMax;
    this.#ids = ids;
  }

  get head(): number {
    return this.rows.length;
  }

  /** Returns the command's result: `commit <sequence>`, `replay <sequence>` or an error reason. */
  apply(by: string, order: ModelCommand, stampMs: number): string {
    const nowMs = Math.max(stampMs, this.isKnown ? this.lastMs : 0);
    this.#clockMs = stampMs;
    this.#ids.advance(stampMs);
    if (order.do === 'create') return this.#create(by, order, nowMs);
    if (order.do === 'block') return this.#block(by, order.blocked);
    if (order.do === 'trim') return this.#trim(order, nowMs);
    const member = this.members.get(by);
    if (order.do === 'send') return this.#send(by, order, nowMs);
    if (this.head === 0 || !member?.everJoined) return 'CONVERSATION_UNKNOWN';
    if (!member.isPresent) {
      return order.do === 'remove' && order.user === by ? `replay ${this.head}` : 'NOT_A_MEMBER';
    }
    switch (order.do) {
      case 'mark':
        member.read = Math.max(member.read, Math.min(order.read, this.head));
        member.delivered = Math.max(
          member.delivered,
          member.read,
          Math.min(order.delivered, this.head),
        );
        return `commit ${this.head}`;
      case 'mine':
        member.archived = order.archived;
        member.cleared = Math.max(member.cleared, Math.min(order.clearedThrough, this.head));
        for (const hidden of member.hidden)
          if (hidden <= member.cleared) member.hidden.delete(hidden);
        return `commit ${this.head}`;
      case 'hide': {
        const from = Math.max(member.historyFrom, this.firstKept);
        const row = this.rows[order.sequence - 1];
        if (order.sequence < from || row?.kind !== 'message') return 'MESSAGE_UNKNOWN';
        if (order.sequence <= member.cleared) return `commit ${this.head}`;
        member.hidden.add(order.sequence);
        // Hiding dismisses a mention by name permanently, even after clearing removes the row from `hidden`.
        const mentions = row.mentions.filter((user) => user !== by);
        this.rows[order.sequence - 1] = { ...row, mentions };
        return `commit ${this.head}`;
      }
      case 'add':
        return this.#add(by, member, order, nowMs);
      case 'remove':
        return this.#remove(by, member, order.user, nowMs);
      case 'role':
        return this.#setRole(by, member, order, nowMs);
      case 'update':
        return this.#update(by, member, order, nowMs);
      case 'close':
        if (this.isDirect || member.role !== ROLE.owner) return 'ROLE_REQUIRED';
        if (this.isClosed) return `replay ${this.head}`;
        this.isClosed = true;
        return this.#appendFact(by, 'update', nowMs);
    }
  }

  /** Counts by scanning every row. */
  countUnread(user: string): number {
    return this.#getUnreadRows(user).length;
  }

  countMentions(user: string): number {
    const isMention = (row: ModelRow): boolean => row.mentionAll || row.mentions.includes(user);
    return Math.min(this.#getUnreadRows(user).filter(isMention).length, 256);
  }

  #getUnreadRows(user: string): ModelRow[] {
    const member = this.members.get(user);
    if (member === undefined) return [];
    return this.rows.filter(
      (row, i) =>
        i + 1 > member.read &&
        row.counts &&
        row.by !== user &&
        !this.#isHiddenOrDeleted(i + 1, member),
    );
  }

  #isHiddenOrDeleted(sequence: number, { hidden }: ModelMember): boolean {
    return hidden.has(sequence) || (this.changes.get(sequence)?.deletedBy ?? 0) > 0;
  }

  countReceipts(sequence: number, sender: string): { of: number; delivered: number; read: number } {
    const recipients = [...this.members].filter(
      ([user, member]) => user !== sender && member.isPresent && member.joined < sequence,
    );
    const shown = recipients.map(([user, member]) => this.#frozen.get(user) ?? member);
    return {
      of: recipients.length,
      delivered: shown.filter(({ delivered }) => delivered >= sequence).length,
      read: shown.filter(({ read }) => read >= sequence).length,
    };
  }

  get present(): string[] {
    return [...this.members].filter(([, member]) => member.isPresent).map(([user]) => user);
  }

  lastAccepted(user: string, outbox: string): number {
    return this.windows.get(`${user}/${outbox}`)?.last ?? 0;
  }

  #trim({ deletes, ...order }: Extract<ModelCommand, { do: 'trim' }>, nowMs: number): string {
    if (this.head === 0) return 'CONVERSATION_UNKNOWN';
    const sequence = deletes ? order.sequence : Math.min(order.sequence, this.head);
    const change = this.#getChange(sequence);
    const isRead = this.present.every((user) => (this.members.get(user)?.read ?? 0) >= sequence);
    const isOld = sequence < Math.max(this.firstKept, 1) || sequence > this.head;
    const isMessage = this.rows[sequence - 1]?.kind === 'message';
    if (isOld || (deletes ? !isMessage || change.deletedBy > 0 : !isRead))
      return `replay ${this.head}`;
    if (deletes) {
      Object.assign(change, { deletedBy: this.head + 1, last: this.head + 1, lastMs: nowMs });
      change.reactions.clear();
      this.changes.set(sequence, change);
      this.pins.delete(sequence);
    } else {
      this.firstKept = sequence + 1;
      for (const pin of this.pins.keys()) if (pin <= sequence) this.pins.delete(pin);
    }
    return this.#appendFact('server', 'trim', nowMs);
  }

  #getChange(sequence: number): Change {
    return (
      this.changes.get(sequence) ?? {
        deletedBy: 0,
        edits: [],
        reactions: new Map<string, Set<string>>(),
        last: 0,
        lastMs: 0,
      }
    );
  }

  #send(by: string, order: Extract<ModelCommand, { do: 'send' }>, nowMs: number): string {
    const isFirst = this.head === 0;
    const member = this.members.get(by);
    if (isFirst ? !(this.pair.includes(by) && order.direct) : !member?.everJoined)
      return 'CONVERSATION_UNKNOWN';
    const earlier =
      order.outbox === ''
        ? this.#dedupeByKey(by, order, nowMs)
        : this.#dedupeByNumber(by, order, nowMs);
    if (earlier !== undefined) return earlier;
    if (!isFirst && !member?.isPresent) return 'NOT_A_MEMBER';
    if (isFirst || order.kind !== 'delete') {
      if (this.isClosed) return 'CONVERSATION_CLOSED';
      if (this.blockedBy.size > 0) return 'BLOCKED';
    }
    const changesKeys = order.kind === 'sealed' && order.isCommit && this.mls !== undefined;
    if (order.kind !== 'delete' && !changesKeys && member !== undefined && !isFirst) {
      const leads = member.role === ROLE.owner || member.role === ROLE.admin;
      if (this.settings.sendAdminsOnly && !leads) return 'ROLE_REQUIRED';
      const passedMs = this.#clockMs - (this.lastMessageMs.get(by) ?? -Infinity);
      const isTooSoon = passedMs >= 0 && passedMs < this.settings.slowModeMs;
      const isSlowed =
        order.kind === 'message' ||
        (order.kind === 'sealed' && this.mls !== undefined && !order.silent);
      if (isSlowed && !leads && isTooSoon) return 'SLOW_MODE';
    }
    if (order.veto) return 'MEDIA_UNKNOWN';
    const answersNothing =
      order.target > this.head || order.target < Math.max(member?.historyFrom ?? 1, this.firstKept);
    if (order.kind === 'message' && order.target > 0 && answersNothing) return 'MESSAGE_UNKNOWN';
    const mismatch = checkEncryption(order, this.mls, isFirst);
    if (mismatch !== undefined) return mismatch;
    const isChange = order.kind !== 'message' && order.kind !== 'sealed';
    if (isChange && isFirst) return 'MESSAGE_UNKNOWN';
    if (order.outbox === '' && this.#ids.isThrottled(this, by, nowMs)) return 'OVERLOADED';
    if (isChange) return this.#applyControl(by, order, nowMs);
    if (isFirst && order.kind === 'sealed') this.mls = { mlsEpoch: 0, mlsCommit: 0 };
    if (isFirst) for (const user of this.pair) this.#join(user, 0, ROLE.member, 1);
    const counts = !order.silent;
    const mentionAll = counts && order.mentionAll;
    const present = order.mentions.filter((user) => this.members.get(user)?.isPresent);
    const mentions = counts && !mentionAll ? present : [];
    if (counts || order.kind === 'message') this.lastMessageMs.set(by, this.#clockMs);
    const kind = order.kind === 'sealed' && order.isCommit ? 'commit' : 'message';
    const answer = this.#appendSent(by, order, nowMs, { kind, counts, mentions, mentionAll });
    if (kind === 'commit') this.mls = { mlsEpoch: this.head, mlsCommit: this.head };
    return answer;
  }

  #applyControl(by: string, order: Extract<ModelCommand, { do: 'send' }>, nowMs: number): string {
    const member = this.members.get(by);
    let target = order.target;
    if (order.targetIsClientSeq)
      target =
        this.#getWindow(by, order.outbox, nowMs).entries.find(
          (entry) => entry.number === order.target,
        )?.sequence ?? 0;
    const row = this.rows[target - 1];
    if (
      row === undefined ||
      member === undefined ||
      target < Math.max(member.historyFrom, this.firstKept)
    )
      return 'MESSAGE_UNKNOWN';
    const isNoop = order.targetIsClientSeq && row.send !== `${by}/${order.outbox}/${order.target}`;
    if (isNoop || row.kind !== 'message') return 'MESSAGE_UNKNOWN';
    const change = this.#getChange(target);
    const none = { counts: false, mentions: [], mentionAll: false };
    if (order.kind === 'pin') {
      const leads = member.role === ROLE.owner || member.role === ROLE.admin;
      if (!this.isDirect && !leads) return 'ROLE_REQUIRED';
      if (change.deletedBy > 0) return 'TARGET_DELETED';
      const pin = this.pins.get(target);
      if ((pin !== undefined) !== order.removes)
        return this.#acceptUnchanged(by, order, nowMs, pin ?? { last: target, lastMs: row.timeMs });
      if (order.removes) this.pins.delete(target);
      else this.pins.set(target, { last: this.head + 1, lastMs: nowMs });
      return this.#appendSent(by, order, nowMs, { kind: order.kind, ...none });
    }
    if (order.kind === 'edit') {
      if (row.by !== by) return 'ROLE_REQUIRED';
      if (change.deletedBy > 0) return 'TARGET_DELETED';
      if (nowMs - row.timeMs > 2 * DAY_MS || change.edits.length >= 3) return 'EDIT_WINDOW_PASSED';
      change.edits.push(this.head + 1);
    } else if (order.kind === 'delete') {
      const leads = member.role === ROLE.owner || member.role === ROLE.admin;
      if (row.by !== by && !leads) return 'ROLE_REQUIRED';
      if (change.deletedBy > 0) return this.#acceptUnchanged(by, order, nowMs, change);
      change.deletedBy = this.head + 1;
      change.reactions.clear();
      this.pins.delete(target);
    } else {
      if (change.deletedBy > 0) return 'TARGET_DELETED';
      const who = change.reactions.get(order.emoji) ?? new Set();
      if (who.has(by) !== order.removes) {
        const old = order.removes ? { last: target, lastMs: row.timeMs } : change;
        return this.#acceptUnchanged(by, order, nowMs, old);
      }
      if (who.size === 0 && change.reactions.size === 20) return 'QUOTA_EXCEEDED';
      if (order.removes) who.delete(by);
      else who.add(by);
      if (who.size === 0) change.reactions.delete(order.emoji);
      else change.reactions.set(order.emoji, who);
    }
    change.last = this.head + 1;
    change.lastMs = nowMs;
    this.changes.set(target, change);
    return this.#appendSent(by, order, nowMs, { kind: order.kind, ...none });
  }

  /** Handles a no-op command by returning the row that produced the current state. */
  #acceptUnchanged(
    by: string,
    order: Extract<ModelCommand, { do: 'send' }>,
    nowMs: number,
    { last, lastMs: timeMs }: Pick<Change, 'last' | 'lastMs'>,
  ): string {
    this.#recordSend(by, order, last, { timeMs, nowMs });
    return `commit ${last}`;
  }

  #appendSent(
    by: string,
    order: Extract<ModelCommand, { do: 'send' }>,
    timeMs: number,
    row: Omit<ModelRow, 'by' | 'timeMs'>,
  ): string {
    this.#append({ by, timeMs, send: `${by}/${order.outbox}/${order.clientSeq}`, ...row });
    this.#recordSend(by, order, this.head, { timeMs, nowMs: timeMs });
    return `commit ${this.head}`;
  }

  #dedupeByNumber(
    by: string,
    order: Extract<ModelCommand, { do: 'send' }>,
    nowMs: number,
  ): string | undefined {
    const window = this.#getWindow(by, order.outbox, nowMs);
    const hit = window.entries.find((entry) => entry.number === order.clientSeq);
    if (hit !== undefined)
      return hit.content === getSendContent(order)
        ? `replay ${hit.sequence}`
        : 'IDEMPOTENCY_CONFLICT';
    const lowest = Math.min(...window.entries.map((entry) => entry.number));
    if (window.entries.length === 32 && order.clientSeq < lowest) return 'TOO_OLD';
    const isNext = order.clientSeq > window.last && order.after === window.last;
    return isNext ? undefined : `OUT_OF_ORDER ${window.last}`;
  }

  #dedupeByKey(
    by: string,
    order: Extract<ModelCommand, { do: 'send' }>,
    nowMs: number,
  ): string | undefined {
    const known = this.#ids.find(this, by, getSendKey(order), nowMs);
    if (known === undefined) return undefined;
    return known.content === getSendContent(order)
      ? `replay ${known.sequence}`
      : 'IDEMPOTENCY_CONFLICT';
  }

  #getWindow(by: string, outbox: string, nowMs: number): Window {
    const window = this.windows.get(`${by}/${outbox}`);
    const isLive = window !== undefined && nowMs - window.usedMs <= 90 * DAY_MS;
    return isLive ? window : { last: 0, usedMs: nowMs, entries: [] };
  }

  #recordSend(
    by: string,
    order: Extract<ModelCommand, { do: 'send' }>,
    sequence: number,
    when: { readonly timeMs: number; readonly nowMs: number },
  ): void {
    const { timeMs, nowMs } = when;
    const content = getSendContent(order);
    if (order.outbox === '') {
      this.#ids.record(this, by, { key: getSendKey(order), content, sequence, timeMs });
      return;
    }
    const window = this.#getWindow(by, order.outbox, nowMs);
    window.entries.push({ number: order.clientSeq, content, sequence, timeMs });
    window.entries = window.entries.slice(-32);
    window.last = order.clientSeq;
    window.usedMs = nowMs;
    this.windows.set(`${by}/${order.outbox}`, window);
  }

  #create(by: string, order: Extract<ModelCommand, { do: 'create' }>, nowMs: number): string {
    if (this.isDirect || by !== '0') return 'BAD_ID';
    if (this.isKnown) return 'replay 1';
    const users = [...new Set([by, ...order.members])];
    if (users.length > this.#membersMax) return 'GROUP_FULL';
    this.settings = order.settings;
    if (order.isSealed) {
      this.name = '';
      this.mls = { mlsEpoch: 0, mlsCommit: 0 };
    }
    const answer = this.#appendFact(by, 'created', nowMs);
    for (const user of users) this.#join(user, 1, user === by ? ROLE.owner : ROLE.member, 1);
    return answer;
  }

  #add(
    by: string,
    member: ModelMember,
    order: Extract<ModelCommand, { do: 'add' }>,
    nowMs: number,
  ): string {
    if (this.isDirect) return 'ROLE_REQUIRED';
    const leads = member.role === ROLE.owner || member.role === ROLE.admin;
    const mayAdd = leads || (member.role === ROLE.member && this.settings.addMembersToo);
    if (!mayAdd) return 'ROLE_REQUIRED';
    const mayGive =
      member.role === ROLE.owner ||
      order.role === ROLE.member ||
      (leads && order.role === ROLE.guest);
    if (!mayGive) return 'ROLE_REQUIRED';
    if (this.isClosed) return 'CONVERSATION_CLOSED';
    const users = [...new Set(order.users)].filter((user) => !this.members.get(user)?.isPresent);
    if (users.length === 0) return `replay ${this.head}`;
    if (this.present.length + users.length > this.#membersMax) return 'GROUP_FULL';
    const answer = this.#appendFact(by, 'member', nowMs);
    for (const user of users)
      this.#join(user, this.head, order.role, this.settings.historyAll ? 1 : this.head);
    return answer;
  }

  #remove(by: string, member: ModelMember, user: string, nowMs: number): string {
    if (this.isDirect) return 'ROLE_REQUIRED';
    const leads = member.role === ROLE.owner || member.role === ROLE.admin;
    if (user !== by && !leads) return 'ROLE_REQUIRED';
    const target = this.members.get(user);
    if (target === undefined || !target.isPresent) return `replay ${this.head}`;
    const targetLeads = target.role === ROLE.owner || target.role === ROLE.admin;
    if (user !== by && member.role === ROLE.admin && targetLeads) return 'ROLE_REQUIRED';
    if (user === by && this.#isLastOwner(user)) return 'LAST_OWNER';
    target.isPresent = false;
    const answer = this.#appendFact(by, 'member', nowMs);
    if (this.mls !== undefined) this.mls.mlsEpoch = this.head;
    return answer;
  }

  #setRole(
    by: string,
    member: ModelMember,
    order: Extract<ModelCommand, { do: 'role' }>,
    nowMs: number,
  ): string {
    if (this.isDirect || member.role !== ROLE.owner) return 'ROLE_REQUIRED';
    if (this.isClosed) return 'CONVERSATION_CLOSED';
    const target = this.members.get(order.user);
    if (target === undefined || !target.isPresent) return 'USER_UNKNOWN';
    if (target.role === order.role) return `replay ${this.head}`;
    if (this.#isLastOwner(order.user)) return 'LAST_OWNER';
    target.role = order.role;
    return this.#appendFact(by, 'member', nowMs);
  }

  #update(
    by: string,
    member: ModelMember,
    order: Extract<ModelCommand, { do: 'update' }>,
    nowMs: number,
  ): string {
    const leads = member.role === ROLE.owner || member.role === ROLE.admin;
    if (this.isDirect || !leads) return 'ROLE_REQUIRED';
    if (this.isClosed) return 'CONVERSATION_CLOSED';
    const { name = this.name } = order;
    if (this.mls !== undefined && order.name !== undefined) return 'ENCRYPTION_MISMATCH';
    const isSame =
      this.name === name && JSON.stringify(this.settings) === JSON.stringify(order.settings);
    if (isSame) return `replay ${this.head}`;
    this.name = name;
    this.settings = order.settings;
    return this.#appendFact(by, 'update', nowMs);
  }

  #block(by: string, blocked: boolean): string {
    if (!this.pair.includes(by)) return 'BAD_ID';
    if (this.pair.length < 2) return 'BAD_FIELD';
    if (blocked) this.isKnown = true;
    const wasBlocked = this.blockedBy.size > 0;
    if (blocked) this.blockedBy.add(by);
    else this.blockedBy.delete(by);
    if (this.blockedBy.size === 0) this.#frozen = new Map();
    else if (!wasBlocked)
      this.#frozen = new Map([...this.members].map(([user, member]) => [user, { ...member }]));
    return `commit ${this.head}`;
  }

  #isLastOwner(user: string): boolean {
    const owners = [...this.members].filter(
      ([, member]) => member.isPresent && member.role === ROLE.owner,
    );
    return owners.length === 1 && owners[0]?.[0] === user && this.present.length > 1;
  }

  #join(user: string, at: number, role: number, historyFrom: number): void {
    if (this.mls !== undefined) this.mls.mlsEpoch = at;
    const before = this.members.get(user);
    this.members.set(user, {
      isPresent: true,
      everJoined: true,
      role,
      joined: at,
      historyFrom,
      read: at,
      delivered: at,
      archived: before?.archived ?? false,
      cleared: before?.cleared ?? 0,
      hidden: before?.hidden ?? new Set(),
    });
  }

  #appendFact(by: string, kind: string, timeMs: number): string {
    this.#append({ by, kind, counts: false, mentions: [], mentionAll: false, timeMs });
    return `commit ${this.head}`;
  }

  #append(row: ModelRow): void {
    this.rows.push(row);
    this.isKnown = true;
    this.lastMs = row.timeMs;
  }
}
