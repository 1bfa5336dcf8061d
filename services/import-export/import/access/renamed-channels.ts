/** Recognizes a group by its posts, if its ID has changed: after a rename in Mattermost, or with another creator. */
import type { Plain } from '../../../../proto/codec.ts';
import type { ImportedGroup } from '../../../../proto/gen/parley/admin/v1/import_access_pb.ts';
import { IMPORT_BOT } from '../../contract.ts';
import { DIFFERENCE } from '../conversation-tally.ts';
import { digestText } from '../merge/content-digest.ts';
import type { AccountPlan } from './account-plan.ts';
import type { AccessOptions, Differences } from './contract.ts';

type Posts = Pick<
  Plain<ImportedGroup>,
  'conversationId' | 'messageTimesMs' | 'messageSenderIds' | 'messageDigests'
>;

interface Pair {
  readonly key: string;
  readonly group: Posts;
}

const SPLIT =
  'channels that share the posts of an imported group with another channel (imported separately: archive the group that you do not need)';
const UNCERTAIN =
  'private channels that may have been renamed and have other members, to whom "keep" gives the earlier channel';
/** The score of a post with the same time, sender and text. */
const SAME_POST = 2;
/** The number of people per channel whose groups are compared with it. */
const PEOPLE_MAX = 20;

/** Records in `history` the group of each renamed channel, and a new key for each channel that took over a name. */
export async function findRenamedChannels(
  options: AccessOptions,
  accounts: AccountPlan,
  differences: Differences,
): Promise<void> {
  const { admin, history, source } = options;
  const creatorUserIds = [accounts.getUserId(IMPORT_BOT)];
  if (!history.hasNamesAsKeys || creatorUserIds[0] === '') return;
  const find = (key: string) => admin.getImportedGroup({ source, key, creatorUserIds });
  const settled = new Set<string>();
  const unmatched: string[] = [];
  /** The groups whose key belongs to a channel with other posts. */
  const claimed = new Set<string>();
  for (const [key, { kind, isGroupDm }] of history.conversations) {
    if (kind !== 'group' || isGroupDm === true) continue;
    const group = await find(key);
    if (matchPosts(options, accounts, key, [group]).length > 0) settled.add(group.conversationId);
    else {
      unmatched.push(key);
      claimed.add(group.conversationId);
    }
  }
  const candidates = await listCandidates(options, accounts, unmatched, settled);
  const pairs = unmatched.flatMap((key) =>
    matchPosts(options, accounts, key, candidates).map((match) => ({ key, ...match })),
  );
  // The channel's members get the group's history, so the match must be the best one on both sides.
  const best = pairs.filter(
    (pair) =>
      !pairs.some(
        (other) =>
          other !== pair &&
          other.texts >= pair.texts &&
          (other.key === pair.key || other.group === pair.group),
      ),
  );
  for (const { key, group, isComplete } of rejectSplitGroups(
    options,
    accounts,
    best,
    differences,
  )) {
    const { conversationId } = group;
    const name = history.conversations.get(key)?.name ?? key;
    // The posts may have been moved out of a channel that still exists.
    const isUncertain =
      (!isComplete || claimed.has(conversationId)) &&
      (await hasOtherReaders(options, accounts, { key, group }));
    if (isUncertain && differences.decide(UNCERTAIN, name)) continue;
    history.renamedChannels.set(key, conversationId);
    const what = 'channels that were renamed in Mattermost (recognized by their posts)';
    history.report.note(what, name, DIFFERENCE);
  }
  const taken = new Set(history.renamedChannels.values());
  for (const key of taken.size === 0 ? [] : unmatched) {
    if (history.renamedChannels.has(key)) continue;
    for (let number = 2; taken.has((await find(history.getGroupKey(key))).conversationId); number++)
      history.replacedKeys.set(key, `${key} ${number}`);
  }
}

/** Drops each pair whose group has a post that another conversation of the export has too, or fits better. */
export function rejectSplitGroups<T extends Pair>(
  options: AccessOptions,
  accounts: AccountPlan,
  pairs: readonly T[],
  differences: Differences,
): readonly T[] {
  const { conversations } = options.history;
  const times = listTimes(pairs.map(({ group }) => group));
  const rivals = [...conversations.keys()]
    .map((key) => ({ key, posts: readPosts(options, accounts, key, times) }))
    .filter(({ posts }) => posts.size > 0);
  return pairs.filter(({ key, group }) => {
    const own = scorePosts(rivals.find((each) => each.key === key)?.posts ?? new Set(), group);
    const isSplit = rivals.some(
      (rival) =>
        rival.key !== key &&
        scorePosts(rival.posts, group).some(
          (score, i) => score === SAME_POST || score > (own[i] ?? 0),
        ),
    );
    if (isSplit) differences.note(SPLIT, conversations.get(key)?.name || key);
    return !isSplit;
  });
}

/** Whether merging the channel into a private group would show the messages of either one to someone new. */
async function hasOtherReaders(
  { admin, history, source, addAuthors }: AccessOptions,
  accounts: AccountPlan,
  { key, group: { conversationId } }: Pair,
): Promise<boolean> {
  const { channel, members, removedUserIds } = await admin.getImportedGroup({
    source,
    conversationId,
  });
  const conversation = history.conversations.get(key);
  if (channel || conversation === undefined) return false;
  const listed = new Set(
    history.listMembers(conversation, addAuthors).map(({ person }) => accounts.getUserId(person)),
  );
  const known = new Set([...members.map(({ userId }) => userId), ...removedUserIds]);
  return (
    [...listed].some((userId) => !known.has(userId)) ||
    members.some(({ userId, joinSequence }) => joinSequence > 1 && !listed.has(userId))
  );
}

async function listCandidates(
  { admin, history, source }: AccessOptions,
  accounts: AccountPlan,
  keys: readonly string[],
  settled: ReadonlySet<string>,
): Promise<readonly Posts[]> {
  const userIds = keys
    .filter((key) => history.spool.getCount(key) > 0)
    .flatMap((key) => {
      const members = (history.conversations.get(key)?.members ?? []).map(({ person }) => person);
      const people = [IMPORT_BOT, ...members, ...history.spool.getSenders(key)];
      return people.flatMap((person) => accounts.getUserId(person) || []).slice(0, PEOPLE_MAX);
    });
  const ids = new Set<string>();
  for (const memberUserId of new Set(userIds))
    for (const id of (await admin.getImportedGroup({ source, memberUserId })).conversationIds)
      if (!settled.has(id)) ids.add(id);
  const candidates: Posts[] = [];
  for (const conversationId of ids) {
    const group = await admin.getImportedGroup({ source, conversationId });
    const { messageTimesMs, messageSenderIds, messageDigests } = group;
    if (!group.groupDm)
      candidates.push({ conversationId, messageTimesMs, messageSenderIds, messageDigests });
  }
  return candidates;
}

/**
 * Returns the groups that share the time and sender of more than half of their newest imported messages with the channel.
 * `texts` counts the messages that also have the same text. Only a group with a single known text can match without any.
 */
export function matchPosts(
  options: AccessOptions,
  accounts: AccountPlan,
  key: string,
  groups: readonly Posts[],
): readonly { readonly group: Posts; readonly texts: number; readonly isComplete: boolean }[] {
  const posts = readPosts(options, accounts, key, listTimes(groups));
  return groups.flatMap((group) => {
    const { messageTimesMs, messageSenderIds, messageDigests } = group;
    const count = (values: readonly (string | number)[]): number =>
      messageTimesMs.filter((timeMs, i) => posts.has(`${timeMs} ${values[i]}`)).length;
    const [texts, shared] = [count(messageDigests), count(messageSenderIds)];
    const hasText = texts > 0 || messageDigests.filter(Boolean).length <= 1;
    const isComplete = shared === messageTimesMs.length;
    return hasText && shared * 2 > messageTimesMs.length ? [{ group, texts, isComplete }] : [];
  });
}

function listTimes(groups: readonly Posts[]): ReadonlySet<number> {
  return new Set(groups.flatMap(({ messageTimesMs }) => messageTimesMs));
}

/** Returns the senders and text digests of the conversation's messages at these times, each after its time. */
function readPosts(
  { history }: AccessOptions,
  accounts: AccountPlan,
  key: string,
  times: ReadonlySet<number>,
): ReadonlySet<string> {
  const posts = new Set<string>();
  for (const { timeUs, sender, text } of times.size === 0 ? [] : history.spool.messages(key)) {
    const timeMs = Math.floor(timeUs / 1000);
    if (!times.has(timeMs)) continue;
    for (const userId of accounts.listUserIds(sender)) posts.add(`${timeMs} ${userId}`);
    posts.add(`${timeMs} ${digestText(text.body)}`);
  }
  return posts;
}

/** Scores each of the group's messages: one point for a post with its time and sender, and one for its time and text. */
function scorePosts(posts: ReadonlySet<string>, group: Posts): readonly number[] {
  return group.messageTimesMs.map(
    (timeMs, i) =>
      Number(posts.has(`${timeMs} ${group.messageSenderIds[i]}`)) +
      Number(posts.has(`${timeMs} ${group.messageDigests[i]}`)),
  );
}
