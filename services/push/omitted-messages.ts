/** A notice has only a conversation's newest messages. After a takeover, an older one may have been waiting in memory. */
import { splitIntoChunks } from '../../core/chunks.ts';
import type { Clock } from '../../core/clock.ts';
import { encodeUuid } from '../../core/ids.ts';
import { decideCandidates, getSenderUuid, type Candidate } from './candidates.ts';
import type { LiveUsers, UserLookup } from './contract.ts';
import { findMember, type FetchedNotice, type NoticeFetcher } from './notice-fetcher.ts';
import type { Ledger, Recipient } from './push-tables.ts';
import { getRelevance } from './relevance.ts';

interface SearchDependencies {
  readonly notices: NoticeFetcher;
  readonly tables: Ledger;
  readonly live: LiveUsers;
  readonly people: UserLookup;
  readonly clock: Clock;
}

const SEARCHES_AT_ONCE = 32;

/** Adds each member's newest notifying message, if the notice omits it. That message supersedes the earlier ones. */
export async function addOmittedMessages(
  deps: SearchDependencies,
  notices: readonly FetchedNotice[],
): Promise<readonly FetchedNotice[]> {
  const results: FetchedNotice[] = [];
  for (const some of splitIntoChunks(notices, SEARCHES_AT_ONCE))
    results.push(...(await Promise.all(some.map((found) => searchOlderRows(deps, found)))));
  return results;
}

async function searchOlderRows(
  deps: SearchDependencies,
  newest: FetchedNotice,
): Promise<FetchedNotice> {
  if (newest.replaysAfter === undefined) return newest;
  const omitted = new Map<string, Candidate>();
  let wanted: Map<string, Recipient> | undefined;
  for await (const page of deps.notices.fetchOlder(newest, newest.replaysAfter)) {
    if (wanted === undefined) {
      const users = newest.notice.members.map(({ user }) => encodeUuid(user));
      wanted = new Map(await deps.tables.people(users));
      for (const { person } of await findNotifying(deps, newest, wanted))
        wanted.delete(person.user);
    }
    for (const one of await findNotifying(deps, page, wanted)) {
      omitted.set(one.person.user, one);
      wanted.delete(one.person.user);
    }
    if (wanted.size === 0) break;
  }
  return { ...newest, omitted };
}

/** Returns each recipient's messages oldest first. */
async function findNotifying(
  deps: SearchDependencies,
  found: FetchedNotice,
  people: ReadonlyMap<string, Recipient>,
): Promise<readonly Candidate[]> {
  const { conversation, notice } = found;
  const nowMs = deps.clock.nowMs();
  const candidates = [...people].flatMap(([user, person]) => {
    const [member, target] = [findMember(found, user), person.targets[0]];
    if (member === undefined || target === undefined) return [];
    const audience = { member, settings: person.settings, isOnline: true };
    return notice.messages.flatMap((message): Candidate[] => {
      const { sequence, timeMs } = message;
      if (sequence <= member.readThrough || getSenderUuid(message) === user) return [];
      const { level, isMention } = getRelevance(notice, message, audience, nowMs);
      if (level === 'none' || (level === 'mentions' && !isMention)) return [];
      // No connected device has an empty ID, so the decision is that for an offline device.
      const delivery = {
        device: '',
        conversation,
        sequence,
        kind: 'message',
        user,
        timeMs,
      } as const;
      return [{ delivery, found, message, member, person, target, wait: undefined }];
    });
  });
  return (await decideCandidates(deps, candidates)).filter(
    ({ decision }) => decision.is !== 'drop',
  );
}
