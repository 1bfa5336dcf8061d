/**
 * What each member of a conversation must, may and must not read. The model is plain data, so that a restore can return
 * to a copy of it. Users appear by name.
 */
import type { Row } from '@parley/sdk';

export interface ModelMessage {
  readonly key: string;
  readonly sequence: number;
  readonly sender: string;
  readonly isEncrypted: boolean;
  readonly isReply: boolean;
  readonly expires: boolean;
  /** The members when the message was sent. Nobody else has its key. */
  readonly audience: Set<string>;
  /** Users who are absent must not see the message. `may` is for overdue messages, and for a returning member's earlier messages. */
  readonly readers: Map<string, 'must' | 'may'>;
  text: string;
  isDeleted: boolean;
  /** A message is `old` once a day has passed, and `overdue` if its conversation then gets a retention period. */
  age: 'new' | 'old' | 'overdue';
}

export interface Chat {
  readonly id: string;
  readonly label: string;
  /** A `backend` group has a key, and belongs to the built-in application. */
  readonly kind: 'direct' | 'groupDm' | 'group' | 'backend';
  readonly members: Set<string>;
  /** Includes the members who have left. */
  readonly founders: readonly string[];
  readonly messages: ModelMessage[];
  /** Users who were removed, and whom an open invitation therefore does not admit. */
  readonly removed: Set<string>;
  readonly banned: Set<string>;
  readonly muted: Set<string>;
  /** The members who received the group's name and have not lost their keys since. */
  nameHolders: Set<string>;
  name: string | undefined;
  isEncrypted: boolean;
  isHeld: boolean;
}

export function createChat(
  fields: Pick<Chat, 'id' | 'label' | 'kind' | 'name' | 'isEncrypted' | 'founders'>,
): Chat {
  return {
    ...fields,
    members: new Set(fields.founders),
    nameHolders: new Set(fields.founders),
    messages: [],
    removed: new Set(),
    banned: new Set(),
    muted: new Set(),
    isHeld: false,
  };
}

export function recordJoin(chat: Chat, user: string, showsHistory: boolean): void {
  chat.members.add(user);
  if (!showsHistory) return;
  for (const { isEncrypted, isDeleted, age, audience, readers } of chat.messages)
    if (!isDeleted && audience.has(user)) readers.set(user, 'may');
    else if (!isDeleted && !isEncrypted) readers.set(user, age === 'overdue' ? 'may' : 'must');
}

export function recordLeave(chat: Chat, user: string): void {
  chat.members.delete(user);
  chat.nameHolders.delete(user);
  for (const { readers } of chat.messages) readers.delete(user);
}

export function recordRemoval(chat: Chat, user: string): void {
  chat.removed.add(user);
  recordLeave(chat, user);
}

export function recordReset(chat: Chat, user: string): void {
  chat.nameHolders.delete(user);
  for (const { isEncrypted, audience, readers } of chat.messages) {
    if (!isEncrypted) continue;
    audience.delete(user);
    readers.delete(user);
  }
}

export function recordDeletion(message: ModelMessage): void {
  message.isDeleted = true;
  message.readers.clear();
}

/** The next retention scan deletes the old messages. It runs within an hour, or a minute after the server starts. */
export function recordRetention(chat: Chat): void {
  for (const message of chat.messages) {
    if (message.age !== 'old') continue;
    message.age = 'overdue';
    for (const user of message.readers.keys()) message.readers.set(user, 'may');
  }
}

export function listReadable(chat: Chat, user: string): ModelMessage[] {
  return chat.messages.filter(({ readers }) => readers.get(user) === 'must');
}

/** Compares a device's rows with the model. `lostKeys` are the messages that a restore removed, which their senders see as failed. */
export function findDifferences(
  chat: Chat,
  user: string,
  rows: readonly Row[],
  lostKeys: ReadonlySet<string>,
): string[] {
  const differences: string[] = [];
  for (const { key, sequence, text } of listReadable(chat, user)) {
    const row = rows.find((each) => each.key === key);
    const shown = row?.is === 'message' ? row.content?.text?.body : undefined;
    if (shown !== text)
      differences.push(`row ${sequence} "${text}" is ${shown ?? describeRow(row)}`);
  }
  for (const row of rows) {
    if (row.is === 'hole') differences.push(`rows ${row.after} to ${row.before} are not loaded`);
    if (row.is === 'waiting' && row.lost === undefined)
      differences.push(`row ${row.sequence} waits for its key`);
    if (row.is !== 'message' || row.deleted) continue;
    const text = row.content?.text?.body;
    if (row.pending !== undefined) {
      if (!lostKeys.has(row.key))
        differences.push(`"${text}" is ${JSON.stringify(row.pending.state.get())}`);
    } else if (!chat.messages.find(({ key }) => key === row.key)?.readers.has(user))
      differences.push(`row ${row.sequence} "${text}" is shown but should be hidden`);
  }
  return differences;
}

function describeRow(row: Row | undefined): string {
  if (row?.is === 'waiting') return `unreadable (${row.lost ?? 'waiting'})`;
  return row === undefined ? 'missing' : 'deleted';
}
