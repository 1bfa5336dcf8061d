/** At the end of a run, checks what the SDK shows to its user against the ground truth. */
import type { Client, MessageRow, Row, Timeline } from '@parley/sdk';
import { EXPECTED_REJECTIONS } from './device-outbox.ts';
import {
  mayHaveSeen,
  deriveMessages,
  getReactions,
  countUnread,
  type ExpectedConversation,
} from './final-log.ts';
import type { SdkDevice } from './sdk-device.ts';

const PAGES_MAX = 100;
const PAUSE_MS = 50;
/** Also includes the errors reported when the outbox gives up and when the sender cancels. */
const EXPECTED: ReadonlySet<string> = new Set([
  ...EXPECTED_REJECTIONS,
  'COMMIT_UNKNOWN',
  'CANCELED',
]);

/** Returns every row that a client shows. Virtual time must be advancing for this to resolve. */
export async function readShownRows(
  client: Client,
  logs: readonly ExpectedConversation[],
  device: SdkDevice,
): Promise<Map<string, readonly Row[]>> {
  const shown = new Map<string, readonly Row[]>();
  for (const log of logs) {
    if (log.members.get(device.userId)?.isMember !== true) continue;
    const timeline = client.conversation(log.id).timeline('latest');
    shown.set(log.id, await collectAllRows(timeline, device));
    timeline.close();
  }
  return shown;
}

/** Collects all rows by paging backward from the newest, because a timeline holds only 200 at a time. */
async function collectAllRows(timeline: Timeline, device: SdkDevice): Promise<readonly Row[]> {
  const rows = new Map<string, Row>();
  await timeline.moveTo('latest');
  for (let pages = 0; pages < PAGES_MAX; pages++) {
    const state = timeline.get();
    for (const row of state.rows) if (row.is !== 'hole') rows.set(row.key, row);
    const oldest = state.rows.find((row) => row.is !== 'hole');
    const reached = oldest !== undefined && 'sequence' in oldest ? (oldest.sequence ?? 0) : 0;
    const hasHole = state.rows.some((row) => row.is === 'hole');
    if (state.head === 0 || (reached > 0 && reached <= state.first && !hasHole)) break;
    await timeline.more('older');
    // Wait for the timeline to fill in gaps between rows, which it does automatically.
    if (hasHole) await new Promise<void>((done) => device.scope.after(PAUSE_MS, done));
  }
  return [...rows.values()];
}

export function checkSdk(
  device: SdkDevice,
  logs: readonly ExpectedConversation[],
  shown: ReadonlyMap<string, readonly Row[]>,
  broken: (what: string) => void,
): void {
  checkSends(device, logs, broken);
  const { client } = device;
  if (client === undefined) return;
  for (const log of logs) {
    const member = log.members.get(device.userId);
    const info = client.conversation(log.id).info.get();
    if (member?.isMember !== true) {
      if (info.role !== undefined && info.onServer && log.kind === 'group')
        broken(`${device.name} believes to be in ${log.id}`);
      continue;
    }
    const where = `${device.name} in ${log.id}`;
    if (info.role === undefined) broken(`${where}: does not know that it is a member`);
    if (info.head !== log.head) broken(`${where}: head ${info.head}, is ${log.head}`);
    const unread = countUnread(log, device.userId, member.readThrough);
    if (info.unread !== unread)
      broken(`${where}: ${info.unread} unread, must be ${unread} above ${member.readThrough}`);
    checkRows({ where, log, userId: device.userId, broken }, shown.get(log.id) ?? []);
  }
}

/** Checks that everything in the durable outbox either arrived or was rejected for a valid reason. */
function checkSends(
  device: SdkDevice,
  logs: readonly ExpectedConversation[],
  broken: (what: string) => void,
): void {
  const there = new Set(logs.flatMap(({ rows }) => rows.map((row) => row.clientMessageId)));
  for (const send of device.sends) {
    const { key, conversation, is, isKept, outcome, reason } = send;
    const log = logs.find(({ id }) => id === conversation);
    const isForNoReason = reason === 'COMMIT_UNKNOWN' && !hasLeft(log, device.userId);
    if (outcome === 'failed' && (!EXPECTED.has(reason) || isForNoReason))
      broken(`${device.name}: ${key} in ${conversation} failed with ${reason}`);
    if (is === 'message' && device.mustExist(send) && !there.has(key))
      broken(`${device.name}: ${key} in ${conversation} was kept, and is neither there nor failed`);
    // Only check messages and edits. Deleting a message that was already deleted is accepted without creating a row,
    // and so is a duplicate reaction.
    if ((is === 'message' || is === 'edit') && isKept && outcome === 'accepted' && !there.has(key))
      broken(`${device.name}: ${key} in ${conversation} was accepted and is not there`);
  }
}

/** Returns true if the user has ever lost access to any of their own messages. */
function hasLeft(log: ExpectedConversation | undefined, userId: string): boolean {
  const member = log?.members.get(userId);
  return log?.kind === 'group' && (member?.isMember !== true || member.intervals.length > 1);
}

interface CheckContext {
  readonly where: string;
  readonly log: ExpectedConversation;
  readonly userId: string;
  readonly broken: (what: string) => void;
}

function checkRows({ where, log, userId, broken }: CheckContext, rows: readonly Row[]): void {
  const truth = deriveMessages(log);
  const found = new Set<number>();
  for (const row of rows) {
    if (row.is !== 'message') continue;
    if (row.sequence === undefined) {
      if (row.state?.get().is !== 'FAILED') broken(`${where}: ${row.key} is still on its way`);
      continue;
    }
    if (found.has(row.sequence)) broken(`${where}: shows ${row.sequence} twice`);
    found.add(row.sequence);
    const message = truth.get(row.sequence);
    const logged = log.rows[row.sequence - 1];
    if (message === undefined || logged?.clientMessageId !== row.key)
      broken(`${where}: shows ${row.key} at ${row.sequence}, where something else stands`);
    else if (message.isExpired) broken(`${where}/${row.sequence}: is shown after its expiry`);
    else if (row.deleted !== message.isDeleted)
      broken(`${where}/${row.sequence}: deleted is ${row.deleted}`);
    else if (formatReactions(row) !== getReactions(message, userId).sort().join())
      broken(`${where}/${row.sequence}: shows reactions ${formatReactions(row)}`);
    else if (!row.deleted && message.text !== '' && row.content?.text?.body !== message.text)
      broken(`${where}/${row.sequence}: shows "${row.content?.text?.body?.slice(0, 30)}"`);
  }
  for (const [sequence, { isDeleted }] of truth)
    if (
      !found.has(sequence) &&
      // A deletion can race with the expiry, which leaves no placeholder.
      !(isDeleted && log.rows[sequence - 1]?.hasLifetime) &&
      mayHaveSeen(log, userId, sequence) &&
      isReadable(log, userId, sequence)
    )
      broken(`${where}: does not show ${sequence}`);
}

/** The reactions are sorted, because a client that receives two emoji at once may put them in a different order. */
function formatReactions({ reactions }: MessageRow): string {
  return reactions
    .map(({ emoji, count = 0, me }) => `${emoji} ${count}${me === true ? ' and mine' : ''}`)
    .sort()
    .join();
}

/**
 * Only considers the user's current period of membership. Rows that were readable before the user was removed may or
 * may not be present.
 */
function isReadable(log: ExpectedConversation, userId: string, sequence: number): boolean {
  const last = log.members.get(userId)?.intervals.at(-1);
  return log.kind === 'direct' || log.isHistoryAll || (last !== undefined && sequence >= last.from);
}
