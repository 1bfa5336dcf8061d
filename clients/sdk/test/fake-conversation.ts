/** One conversation on the fake server: rows, current messages, windows and markers. */
import type {
  Body,
  ConversationId,
  ConversationResource,
  LogRow,
  Message,
  MyRegisters,
  ReceiptCounts,
  Role,
  SendRequest,
  UserId,
  WireError,
} from '../src/protocol/contract.ts';
import {
  applyControl,
  isControl,
  isCountable,
  toMessage,
  getTarget,
} from '../src/log/message-merge.ts';

export interface FakeMember {
  role: Role;
  joinSequence: number;
  read: number;
  delivered: number;
  historyFrom: number;
}

interface SendWindow {
  lastAccepted: number;
  readonly seen: Map<number, { readonly text: string; readonly sequence: number }>;
}

export type AppendResult =
  { readonly row: LogRow; readonly isReplay: boolean } | { readonly error: WireError };

export class FakeConversation {
  readonly id: ConversationId;
  readonly kind: 'direct' | 'group';
  readonly members: Map<UserId, FakeMember> = new Map();
  readonly rows: LogRow[] = [];
  readonly messages: Map<number, Message> = new Map();
  readonly #windows = new Map<string, SendWindow>();
  readonly #settings = new Map<UserId, MyRegisters>();
  /** Every row as it was originally written, including rows that have since been erased. */
  readonly written: LogRow[] = [];
  encryption: 'none' | 'mls' = 'none';
  encryptedFrom: number | undefined;
  mlsEpoch = 0;
  mlsCommit = 0;
  name = '';
  epoch = 7;
  /** The server-wide sequence number of the last change. */
  changedAt = 0;

  constructor(id: ConversationId, kind: 'direct' | 'group') {
    this.id = id;
    this.kind = kind;
  }

  get head(): number {
    return this.rows.length;
  }

  /** The text of each row. */
  get texts(): (string | undefined)[] {
    return this.rows.map((row) => row.body?.message?.text?.body);
  }

  append(user: UserId, deviceId: string, request: SendRequest, timeMs: number): AppendResult {
    const text = JSON.stringify([request.clientMessageId, request.body]);
    let window = this.#windows.get(request.outboxId);
    if (window === undefined)
      this.#windows.set(request.outboxId, (window = { lastAccepted: 0, seen: new Map() }));
    const seen = window.seen.get(request.clientSeq);
    if (seen !== undefined) {
      if (seen.text !== text) return createRejection('IDEMPOTENCY_CONFLICT');
      return { row: this.rows[seen.sequence - 1] as LogRow, isReplay: true };
    }
    if ((request.after ?? 0) !== window.lastAccepted || request.clientSeq <= window.lastAccepted) {
      if (request.clientSeq <= window.lastAccepted - 32) return createRejection('TOO_OLD');
      return createRejection('OUT_OF_ORDER', { lastAccepted: String(window.lastAccepted) });
    }
    if (!this.members.has(user)) return createRejection('NOT_A_MEMBER');
    const target = getTarget(request.body);
    if (target !== undefined && this.messages.get(target)?.deleted === true)
      return createRejection('TARGET_DELETED');
    const mismatch = this.checkEncryption(request.body);
    if (mismatch !== undefined) return mismatch;
    window.lastAccepted = request.clientSeq;
    const row = this.add({
      sequence: this.head + 1,
      timeMs,
      senderUserId: user,
      senderDeviceId: deviceId,
      outboxId: request.outboxId,
      clientSeq: request.clientSeq,
      clientMessageId: request.clientMessageId,
      body: request.body,
    });
    window.seen.set(request.clientSeq, { text, sequence: row.sequence });
    if (window.seen.size > 32) window.seen.delete(window.seen.keys().next().value ?? 0);
    return { row, isReplay: false };
  }

  /** Enforces the rules for encrypted conversations. */
  checkEncryption({ sealed, delete: deletion }: Body): { error: WireError } | undefined {
    const { mlsEpoch, mlsCommit } = this;
    const epochs = { mlsEpoch: String(mlsEpoch), mlsCommit: String(mlsCommit) };
    if (this.encryption === 'none') {
      const isFirst = this.kind === 'direct' && this.head === 0 && sealed?.kind === 'commit';
      return sealed === undefined || isFirst ? undefined : createRejection('ENCRYPTION_MISMATCH');
    }
    if (deletion !== undefined) return undefined;
    if (sealed === undefined) return createRejection('ENCRYPTION_MISMATCH');
    if (sealed.kind === 'commit')
      return sealed.mlsEpoch === mlsEpoch
        ? undefined
        : createRejection('MLS_EPOCH_CONFLICT', epochs);
    const isNewest = sealed.mlsEpoch === mlsCommit && mlsCommit === mlsEpoch;
    return isNewest ? undefined : createRejection('STALE_MLS_EPOCH', epochs);
  }

  #noteKeys({ sequence, body }: LogRow): void {
    if (body?.sealed?.kind === 'commit') {
      this.encryption = 'mls';
      this.mlsCommit = sequence;
    }
    if (body?.update?.fields?.includes('encryption') === true) {
      this.encryption = 'mls';
      this.encryptedFrom = sequence;
      this.mlsEpoch = sequence;
    }
    const isOfMembers =
      body?.created !== undefined || (body?.member !== undefined && body.member.change !== 'role');
    if (body?.sealed?.kind === 'commit' || isOfMembers) this.mlsEpoch = sequence;
  }

  add(row: LogRow): LogRow {
    this.rows.push(row);
    this.written.push(row);
    this.#noteKeys(row);
    const target = getTarget(row.body);
    if (isControl(row.body)) {
      const held = target === undefined ? undefined : this.messages.get(target);
      if (target !== undefined && held !== undefined)
        this.messages.set(target, applyControl(held, row, ''));
      if (row.body?.delete !== undefined && target !== undefined) this.#redact(target);
    } else this.messages.set(row.sequence, { ...toMessage(row), changeSequence: row.sequence });
    return row;
  }

  service(body: Body, timeMs: number): LogRow {
    return this.add({ sequence: this.head + 1, timeMs, senderUserId: 'usr_server', body });
  }

  getResource(user: UserId): ConversationResource {
    const member = this.members.get(user);
    const countable = this.rows.filter((row) => isCountable(row.body) || this.#wasMessage(row));
    const last = countable.findLast(({ sequence }) => this.#isShown(user, sequence));
    const cleared = this.#settings.get(user)?.clearedThrough ?? 0;
    const unread = countable.filter(
      (row) => member !== undefined && row.sequence > member.read && row.senderUserId !== user,
    );
    const peer = [...this.members].find(([id]) => id !== user);
    return {
      conversationId: this.id,
      kind: this.kind,
      ...(this.name === '' ? {} : { name: this.name }),
      ...(this.encryption === 'none'
        ? {}
        : { encryption: 'mls', mlsEpoch: this.mlsEpoch, mlsCommit: this.mlsCommit }),
      ...(this.encryptedFrom === undefined ? {} : { encryptedFrom: this.encryptedFrom }),
      memberCount: this.members.size,
      epoch: this.epoch,
      head: this.head,
      messageCount: countable.length,
      createTimeMs: 1,
      pins: this.rows.flatMap(({ body }) => body?.pin?.target.sequence ?? []),
      ...(last === undefined ? {} : { lastMessage: this.messages.get(last.sequence) as Message }),
      ...(this.kind === 'direct' ? { peerUserId: peer?.[0] ?? user } : {}),
      ...(this.kind === 'direct' && peer !== undefined
        ? {
            peerDeliveredThrough: peer[1].delivered,
            peerReadThrough: peer[1].read,
          }
        : {}),
      me:
        member === undefined
          ? { role: '' }
          : {
              role: member.role,
              historyFrom: Math.max(member.historyFrom, cleared + 1),
              readThrough: member.read,
              deliveredThrough: member.delivered,
              unreadCount: unread.length,
              mentionCount: unread.filter((row) => mentionsUser(row, user)).length,
              ...this.#settings.get(user),
            },
    };
  }

  setSettings(
    user: UserId,
    request: { readonly me?: object; readonly hide?: readonly number[] },
  ): void {
    const held = this.#settings.get(user);
    const hidden = [...(held?.hidden ?? []), ...(request.hide ?? [])];
    this.#settings.set(user, { ...held, ...request.me, hidden });
  }

  /** Filters out messages that the user has hidden. */
  filterHidden<T extends object>(user: UserId, answer: T): T {
    const shown = Object.entries(answer).map(([name, value]) => [
      name,
      name === 'messages' || name === 'changed'
        ? (value as readonly Message[]).filter(({ sequence }) => this.#isShown(user, sequence))
        : (value as unknown),
    ]);
    return Object.fromEntries(shown) as T;
  }

  #isShown(user: UserId, sequence: number): boolean {
    const { hidden = [], clearedThrough = 0 } = this.#settings.get(user) ?? {};
    return sequence > clearedThrough && !hidden.includes(sequence);
  }

  /** Returns the messages in [from, through] that can appear in a page. */
  getPage(from: number, through: number): Message[] {
    const found: Message[] = [];
    for (let sequence = Math.max(1, from); sequence <= Math.min(through, this.head); sequence++) {
      const message = this.messages.get(sequence);
      if (message !== undefined) found.push(message);
    }
    return found;
  }

  listChangedAbove(cursor: number): Message[] {
    return this.getPage(1, cursor).filter(({ changeSequence = 0 }) => changeSequence > cursor);
  }

  getReceiptCounts(sequence: number): ReceiptCounts {
    const sender = this.rows[sequence - 1]?.senderUserId;
    const recipients = [...this.members].filter(
      ([id, member]) => id !== sender && member.joinSequence < sequence,
    );
    const delivered = recipients.filter(([, member]) => member.delivered >= sequence).length;
    const read = recipients.filter(([, member]) => member.read >= sequence).length;
    return { sequence, of: recipients.length, queued: 0, delivered, read };
  }

  /** This fake does not support removing reactions. */
  listReactors(sequence: number): { readonly userId: UserId; readonly emojis: string[] }[] {
    return this.rows.flatMap(({ senderUserId: userId = '', body }) =>
      body?.reaction?.target.sequence === sequence
        ? [{ userId, emojis: [body.reaction.emoji] }]
        : [],
    );
  }

  #wasMessage(row: LogRow): boolean {
    return row.body === undefined && this.messages.get(row.sequence)?.deleted === true;
  }

  #redact(sequence: number): void {
    const row = this.rows[sequence - 1];
    if (row === undefined) return;
    const { body, ...rest } = row;
    this.rows[sequence - 1] = rest;
    if (body?.sealed === undefined || isCountable(body)) return;
    // If an erased encrypted row was not a message, the server flags it so that clients do not show a placeholder for
    // it.
    const content = { delete: { target: {} } };
    this.rows[sequence - 1] = { ...rest, body: content };
    this.messages.set(sequence, { ...(this.messages.get(sequence) ?? rest), content });
  }
}

function mentionsUser(row: LogRow, user: UserId): boolean {
  return (row.body?.message?.text?.entities ?? []).some(
    (each) => each.type === 'mention_all' || each.userId === user,
  );
}

function createRejection(reason: string, metadata?: Record<string, string>): { error: WireError } {
  return { error: { reason, message: reason, ...(metadata === undefined ? {} : { metadata }) } };
}
