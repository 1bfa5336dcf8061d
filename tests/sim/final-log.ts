/** The final ground truth: every conversation read in full from the store, and the state derived from it. */
import type { StoreReads } from '../../broker/runtime/store-reads.ts';
import { encodeId, encodeUuid } from '../../core/ids.ts';
import { isZero } from '../../core/bytes.ts';
import { BODY_KIND, ROW_FLAG, RowView } from '../../core/commands/row.ts';
import { getCodec } from '../../proto/codec.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { FinalLog, FinalRow } from '../checker/history.ts';
import {
  digestContent,
  asNumber,
  asList,
  asObject,
  asString,
  asStrings,
  type Json,
} from './wire.ts';

const contents = getCodec(ContentSchema);
const ROWS_MAX = 1_000_000;

export interface ExpectedRow extends FinalRow {
  readonly isCountable: boolean;
  readonly isMessage: boolean;
  readonly hasLifetime: boolean;
  /** The message that an edit or delete applies to. */
  readonly target: number;
  readonly body: Json;
}

/** A message as every user should see it, after this model has applied its edits and deletes. */
export interface ExpectedMessage {
  text: string;
  isDeleted: boolean;
  isExpired: boolean;
  editCount: number;
  /** Maps each emoji to the IDs of the users who reacted with it, in order of first use. */
  readonly reactions: Map<string, Set<string>>;
}

export interface ExpectedConversation extends FinalLog {
  readonly id: string;
  readonly raw: Uint8Array;
  readonly kind: 'direct' | 'group';
  readonly head: number;
  readonly rows: readonly ExpectedRow[];
  readonly isHistoryAll: boolean;
  /** Maps each user ID to the rows that the user can read and to their read and delivery markers. */
  readonly members: ReadonlyMap<string, ExpectedMember>;
}

export interface ExpectedMember {
  readonly intervals: { readonly from: number; to: number }[];
  isMember: boolean;
  readThrough: number;
  deliveredThrough: number;
  unread: number;
}

/** Returns undefined if the conversation does not exist. */
export async function readConversation(
  reads: StoreReads,
  raw: Uint8Array,
): Promise<ExpectedConversation | undefined> {
  const view = await reads.loadConversation(raw);
  if (view === undefined) return undefined;
  const { kind, head } = view;
  const isHistoryAll = view.settings.historyAll;
  const members = new Map<string, ExpectedMember>();
  view.forEachMember((user) => {
    const me = view.me(user);
    members.set(encodeId('usr', user), {
      intervals: [],
      isMember: true,
      readThrough: me?.readThrough ?? 0,
      deliveredThrough: me?.deliveredThrough ?? 0,
      unread: me?.unreadCount ?? 0,
    });
    return undefined;
  });
  const storedRows = await reads.readRows(raw, {
    from: 1,
    through: head,
    limit: ROWS_MAX,
    newest: false,
  });
  const rows = storedRows.map(({ row }) => toExpectedRow(new RowView(row)));
  replayMembership(rows, members, kind);
  const id = encodeId('cnv', raw);
  return { conversation: id, id, raw, kind, head, rows, isHistoryAll, members };
}

/** Whether a user was ever allowed to see the row. */
export function mayHaveSeen(log: ExpectedConversation, userId: string, sequence: number): boolean {
  if (log.kind === 'direct') return log.members.has(userId);
  const intervals = log.members.get(userId)?.intervals ?? [];
  return intervals.some(({ from, to }) => sequence <= to && (log.isHistoryAll || sequence >= from));
}

export function countUnread(
  log: ExpectedConversation,
  userId: string,
  readThrough: number,
): number {
  const messages = deriveMessages(log);
  return log.rows.filter(
    ({ isCountable, sequence, sender }) =>
      isCountable &&
      sequence > readThrough &&
      sender !== userId &&
      messages.get(sequence)?.isDeleted !== true,
  ).length;
}

/** Returns the current state of each message, keyed by sequence number. */
export function deriveMessages(log: ExpectedConversation): Map<number, ExpectedMessage> {
  const messages = new Map<number, ExpectedMessage>();
  for (const { sequence, sender, body, isMessage, target: aimedAt } of log.rows) {
    const message = asObject(body['message']);
    if (isMessage)
      messages.set(sequence, {
        text: asString(asObject(message['text'])['body']),
        isDeleted: false,
        isExpired: false,
        editCount: 0,
        reactions: new Map(),
      });
    const ended = messages.get(asNumber(asObject(body['trim'])['from']));
    if (ended !== undefined) {
      applyDeletion(ended);
      ended.isExpired = true;
    }
    const change = asObject(body['edit']);
    const target = messages.get(aimedAt);
    if (target === undefined || target.isDeleted) continue;
    if ('edit' in body) {
      target.text = asString(asObject(asObject(change['message'])['text'])['body']);
      target.editCount++;
    } else if ('delete' in body) {
      applyDeletion(target);
    } else if ('reaction' in body) applyReaction(target, sender, asObject(body['reaction']));
  }
  return messages;
}

function applyDeletion(message: ExpectedMessage): void {
  message.isDeleted = true;
  message.reactions.clear();
}

/** Whether there is a disappearing message that has not expired yet. */
export function hasPendingExpiry(log: ExpectedConversation): boolean {
  const messages = deriveMessages(log);
  return log.rows.some(
    ({ sequence, body }) =>
      asNumber(asObject(body['message'])['expireAfterMs']) > 0 &&
      messages.get(sequence)?.isDeleted === false,
  );
}

/** Returns the pinned messages in the order they were pinned. */
export function derivePins({ rows }: ExpectedConversation): readonly number[] {
  const pins = new Set<number>();
  for (const { body, target } of rows) {
    if ('pin' in body && asString(asObject(body['pin'])['op']) !== 'remove') pins.add(target);
    else if ('pin' in body || 'delete' in body) pins.delete(target);
    else if ('trim' in body) pins.delete(asNumber(asObject(body['trim'])['from']));
  }
  return [...pins];
}

function applyReaction({ reactions }: ExpectedMessage, user: string, { emoji, op }: Json): void {
  const name = asString(emoji);
  const who = reactions.get(name) ?? new Set();
  if (op === 'remove') who.delete(user);
  else who.add(user);
  if (who.size > 0) reactions.set(name, who);
  else reactions.delete(name);
}

/** Returns the reactions as reported to the given user. */
export function getReactions({ reactions }: ExpectedMessage, userId: string): string[] {
  return [...reactions].map(
    ([emoji, who]) => `${emoji} ${who.size}${who.has(userId) ? ' and mine' : ''}`,
  );
}

function toExpectedRow(row: RowView): ExpectedRow {
  const isServer = row.has(ROW_FLAG.server);
  const isErased = row.has(ROW_FLAG.redacted) || row.body.length === 0;
  const body = isErased ? {} : asObject(contents.toJson(contents.decode(row.body)));
  return {
    sequence: row.sequence,
    timeMs: row.timeMs,
    sender: encodeId('usr', row.sender),
    outbox: isZero(row.outbox) ? '' : encodeUuid(row.outbox),
    clientSeq: row.clientSeq,
    clientMessageId: isZero(row.clientMessageId) ? '' : encodeUuid(row.clientMessageId),
    content: digestContent(body),
    server: isServer,
    isCountable: row.has(ROW_FLAG.countable),
    hasLifetime: row.dueMs > 0,
    isMessage: row.bodyKind === BODY_KIND.message,
    target: row.target,
    body,
  };
}

function replayMembership(
  rows: readonly ExpectedRow[],
  members: Map<string, ExpectedMember>,
  kind: 'direct' | 'group',
): void {
  if (kind === 'direct') return;
  for (const { sequence, body, sender } of rows) {
    if ('created' in body)
      for (const user of new Set([sender, ...asStrings(asObject(body['created'])['userIds'])]))
        getOrAddMember(members, user).intervals.push({ from: sequence, to: Infinity });
    for (const change of asList('member' in body ? [body['member']] : [])) {
      const what = asString(change['change']);
      for (const user of asStrings(change['userIds'])) {
        const { intervals } = getOrAddMember(members, user);
        const last = intervals.at(-1);
        if (what === '' || what === 'added' || what === 'joined')
          intervals.push({ from: sequence, to: Infinity });
        else if ((what === 'left' || what === 'removed') && last !== undefined) last.to = sequence;
      }
    }
  }
}

function getOrAddMember(members: Map<string, ExpectedMember>, user: string): ExpectedMember {
  let member = members.get(user);
  if (member === undefined) {
    member = { intervals: [], isMember: false, readThrough: 0, deliveredThrough: 0, unread: 0 };
    members.set(user, member);
  }
  return member;
}
