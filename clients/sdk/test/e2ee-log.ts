/**
 * A conversation on the simulated server, and the rules for who can read and append its rows. The rules follow
 * broker/service/access.ts, broker/service/message-reads.ts and broker/conversation/send.ts.
 */
import type { Body, ConversationId, Message, UserId } from '../src/protocol/contract.ts';
import { ClientError } from '../src/protocol/errors.ts';
import type { Reason } from '../../../core/portable/reasons.ts';

export interface Log {
  readonly id: ConversationId;
  readonly kind: 'direct' | 'group';
  encryption: 'none' | 'mls';
  /** Maps each member to the row that added them. */
  readonly members: Map<UserId, number>;
  /** Has an entry for every current and former member. */
  readonly states: Map<UserId, MemberState>;
  readonly rows: Message[];
  mlsEpoch: number;
  mlsCommit: number;
  /** Retention has removed the history before this row. */
  firstKept: number;
  /** The lifetime of new messages, or 0. */
  timerMs?: number;
  /** The retention period, or 0. */
  keepMs?: number;
  /** If true, new members see the rows from before they joined. */
  showsAllHistory?: boolean;
  isAdminsOnly?: boolean;
  isArchived?: boolean;
  isClosed?: boolean;
  isBlocked?: boolean;
}

export interface MemberState {
  role: 'owner' | 'admin' | 'member';
  /** The first row that the member was allowed to read when they joined. */
  joinedFrom: number;
  clearedThrough: number;
  readThrough: number;
  readonly hidden: Set<number>;
  isMuted?: boolean;
  isBanned?: boolean;
  isArchived?: boolean;
}

export function createLog(id: ConversationId, kind: Log['kind'], users: readonly UserId[]): Log {
  const log: Log = {
    id,
    kind,
    encryption: 'mls',
    members: new Map(),
    states: new Map(),
    rows: [],
    mlsEpoch: 0,
    mlsCommit: 0,
    firstKept: 1,
  };
  for (const user of users) join(log, user, 1);
  if (kind === 'group' && users[0] !== undefined) getState(log, users[0]).role = 'owner';
  return log;
}

/** A returning member keeps what they cleared and hid. */
export function join(log: Log, user: UserId, sequence: number): void {
  const before = log.states.get(user) ?? { clearedThrough: 0, hidden: new Set<number>() };
  const joinedFrom = log.showsAllHistory ? 1 : sequence;
  log.states.set(user, { ...before, role: 'member', joinedFrom, readThrough: sequence });
  log.members.set(user, sequence);
}

/** Throws unless the user is a current member. */
export function getState(log: Log, user: UserId): MemberState {
  const state = log.states.get(user);
  if (state === undefined) throw new ClientError('CONVERSATION_UNKNOWN', log.id);
  if (!log.members.has(user)) throw new ClientError('NOT_A_MEMBER', user);
  return state;
}

export function getHistoryFrom(log: Log, { joinedFrom, clearedThrough }: MemberState): number {
  return Math.max(joinedFrom, log.firstKept, clearedThrough + 1);
}

export function isCommit({ content }: Message): boolean {
  return content?.sealed?.kind === 'commit';
}

export function isMessage({ content }: Message): boolean {
  return content?.message !== undefined || content?.sealed?.kind === 'app';
}

/** Returns the rows that pages contain. */
export function listHistory(log: Log, user: UserId): Message[] {
  const state = getState(log, user);
  return log.rows
    .slice(getHistoryFrom(log, state) - 1)
    .filter((row) => !state.hidden.has(row.sequence) && row.content?.delete === undefined);
}

/** A commit is key material, so clearing the history and retention do not hide it. */
export function readRow(log: Log, user: UserId, sequence: number): Message {
  const row = log.rows[sequence - 1];
  if (row && isCommit(row) && sequence >= getState(log, user).joinedFrom) return row;
  if (row && listHistory(log, user).includes(row)) return row;
  throw new ClientError('MESSAGE_UNKNOWN', `${sequence}`);
}

/** Whether the conversation accepts no rows except deletions, not even commits. */
export function isFrozen({ isArchived, isClosed, isBlocked }: Log): boolean {
  return isArchived === true || isClosed === true || isBlocked === true;
}

/** Returns the reason why the user cannot append this kind of row, if there is one. */
export function findRejection(
  log: Log,
  user: UserId,
  kind: 'message' | 'commit' | 'delete',
): Reason | undefined {
  if (!log.members.has(user)) return log.states.has(user) ? 'NOT_A_MEMBER' : 'CONVERSATION_UNKNOWN';
  if (kind === 'delete') return undefined;
  if (isFrozen(log)) return log.isBlocked ? 'BLOCKED' : 'CONVERSATION_CLOSED';
  const { role, isMuted } = getState(log, user);
  const isRestricted = isMuted || (log.isAdminsOnly && role === 'member');
  return kind === 'message' && isRestricted ? 'ROLE_REQUIRED' : undefined;
}

/** Throws if the log does not accept the body. See "Log rules" in clients/sdk/src/e2ee/README.md. */
export function checkSend(log: Log, user: UserId, { sealed, delete: deleted }: Body): void {
  const kind = sealed?.kind === 'commit' ? 'commit' : 'message';
  const reason = findRejection(log, user, deleted ? 'delete' : kind);
  if (reason !== undefined) throw new ClientError(reason, user);
  if (deleted !== undefined) {
    checkDelete(log, user, deleted.target.sequence ?? 0);
    return;
  }
  if (sealed === undefined) {
    if (log.encryption === 'mls') throw new ClientError('ENCRYPTION_MISMATCH', 'in the clear');
    return;
  }
  const { mlsEpoch = 0 } = sealed;
  const mayBegin = log.rows.length === 0 && kind === 'commit' && mlsEpoch === 0;
  if (log.encryption === 'none' && !mayBegin)
    throw new ClientError('ENCRYPTION_MISMATCH', 'sealed');
  if (kind === 'commit' && mlsEpoch !== log.mlsEpoch)
    throw new ClientError('MLS_EPOCH_CONFLICT', `${log.mlsEpoch}`);
  if (kind === 'message' && (mlsEpoch !== log.mlsCommit || log.mlsCommit < log.mlsEpoch))
    throw new ClientError('STALE_MLS_EPOCH', `${log.mlsEpoch}`);
}

function checkDelete(log: Log, user: UserId, sequence: number): void {
  const { role, joinedFrom } = getState(log, user);
  const row = sequence < Math.max(joinedFrom, log.firstKept) ? undefined : log.rows[sequence - 1];
  if (row === undefined || !(isMessage(row) || row.deleted))
    throw new ClientError('MESSAGE_UNKNOWN', `${sequence}`);
  if (row.senderUserId !== user && role === 'member') throw new ClientError('ROLE_REQUIRED', user);
}

export function eraseRow({ rows }: Log, sequence: number): void {
  const { content: _, ...row } = rows[sequence - 1] as Message;
  rows[sequence - 1] = { ...row, deleted: true };
}

/** Erases the messages that have expired or passed the retention period. Old rows that everyone has read leave the history. */
export function expireRows(log: Log, nowMs: number): void {
  const markers = [...log.members.keys()].map((user) => log.states.get(user)?.readThrough ?? 0);
  for (const row of log.rows) {
    const { sequence, timeMs = 0, content } = row;
    const isOld = timeMs + (log.keepMs || Infinity) <= nowMs;
    const isExpired = timeMs + (content?.sealed?.expireAfterMs ?? Infinity) <= nowMs;
    if (isOld && sequence <= Math.min(...markers))
      log.firstKept = Math.max(log.firstKept, sequence + 1);
    if (isExpired || (isOld && isMessage(row))) eraseRow(log, sequence);
  }
}
