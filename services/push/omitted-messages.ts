/** A notice has only a conversation's newest messages. After a burst, an outage or a takeover, this checks all the others. */
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import type { Clock } from '../../core/clock.ts';
import { encodeUuid } from '../../core/ids.ts';
import { getSenderUuid, type Candidate } from './candidates.ts';
import type { LiveUsers, UserLookup } from './contract.ts';
import {
  findMember,
  type FetchedMessage,
  type FetchedNotice,
  type NoticeFetcher,
} from './notice-fetcher.ts';
import type { Ledger, Recipient } from './push-tables.ts';
import { getRelevance, getThreadRoot, hasMentionEntity, isUnread } from './relevance.ts';
import { EXTRAS_MAX, SHOWN_MAX } from './unread-store.ts';

export interface SearchDependencies {
  readonly notices: NoticeFetcher;
  readonly tables: Ledger;
  readonly live: LiveUsers;
  readonly people: UserLookup;
  readonly clock: Clock;
}

type MessageKind = 'mention' | 'extra' | 'other';

interface Reader extends Pick<Candidate, 'member'>, Pick<Recipient, 'user' | 'settings'> {
  readonly isOnline: boolean;
  /** Newest first. */
  readonly messages: FetchedMessage[];
  /** How many more messages of each kind to keep. The newer ones supersede the rest. */
  readonly room: Record<MessageKind, number>;
  /** By sender. */
  readonly isBlocked: Map<string, boolean>;
}

const ROWS_AT_ONCE = 256;

/** `sequences` is in ascending order. */
export async function addOmittedMessages(
  deps: SearchDependencies,
  newest: FetchedNotice,
  sequences: readonly number[],
): Promise<FetchedNotice> {
  let readers: readonly Reader[] | undefined;
  for (const rows of splitIntoChunks(sequences.toReversed(), ROWS_AT_ONCE)) {
    const page = await deps.notices.fetchOmitted(newest, rows);
    if (page.size === 0) continue;
    readers ??= await loadReaders(deps, newest);
    if (readers.length === 0) break;
    for (const one of [...page.values()].reverse()) await offerMessage(deps, readers, one);
  }
  const omitted = new Map(readers?.map(({ user, messages }) => [user, messages.toReversed()]));
  return { ...newest, omitted };
}

async function loadReaders(
  { tables, live }: SearchDependencies,
  found: FetchedNotice,
): Promise<readonly Reader[]> {
  const { conversation, notice } = found;
  const people = [
    ...(await tables.people(notice.members.map(({ user }) => encodeUuid(user)))).values(),
  ];
  if (people.length === 0) return [];
  const online = await live.getDevices(
    people.map(({ user }) => ({ user, conversation, sequence: notice.head })),
  );
  return people.flatMap(({ user, settings }) => {
    const member = findMember(found, user);
    if (member === undefined) return [];
    const room = { mention: SHOWN_MAX, extra: EXTRAS_MAX, other: SHOWN_MAX };
    return {
      user,
      member,
      settings,
      room,
      isOnline: online.has(user),
      messages: [],
      isBlocked: new Map(),
    };
  });
}

/** Adds the message to the readers whom it concerns. A blocked sender's messages must not use up their room. */
async function offerMessage(
  { people, clock }: SearchDependencies,
  readers: readonly Reader[],
  fetched: FetchedMessage,
): Promise<void> {
  const [{ notice }, { message }] = [fetched.found, fetched];
  const [sender, nowMs] = [getSenderUuid(message), clock.nowMs()];
  const isPlain = getThreadRoot(message) === 0 && !hasMentionEntity(message);
  const takers: (readonly [Reader, MessageKind])[] = [];
  for (const reader of readers) {
    const { user, member, settings, room } = reader;
    if (isPlain && room.other === 0 && settings.keywords.length === 0) continue;
    if (user === sender || !isUnread(notice, message, member)) continue;
    const { isAddressed, isCountedMention, notifies } = getRelevance(
      notice,
      message,
      reader,
      nowMs,
    );
    const kind = isCountedMention ? 'mention' : isAddressed ? 'extra' : 'other';
    if (room[kind] > 0 && (isAddressed || notifies)) takers.push([reader, kind]);
  }
  const unchecked = takers.filter(([{ isBlocked }]) => !isBlocked.has(sender));
  if (notice.kind === 'group' && unchecked.length > 0) {
    const results = await people.areBlocked(unchecked.map(([{ user }]) => [sender, user]));
    for (const [i, [{ isBlocked }]] of unchecked.entries())
      isBlocked.set(sender, results[i] === true);
  }
  for (const [{ isBlocked, room, messages }, kind] of takers) {
    if (isBlocked.get(sender) === true) continue;
    room[kind]--;
    messages.push(fetched);
  }
}
