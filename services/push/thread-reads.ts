/**
 * Finds the notifications whose message was read in its thread. A device displays only the newest notification of a
 * conversation, so only that message is checked, and only after its recipient has changed their own state.
 */
import { BoundedSet } from '../../core/bounded-map.ts';
import { encodeUuid } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import { toRawId } from './candidates.ts';
import { getMemberKey, type ShownMessage } from './member-state.ts';
import type { FetchedNotice, NoticeFetcher } from './notice-fetcher.ts';
import type { Ledger } from './push-ledger.ts';
import type { Delivery, ReadPosition } from './push-tables.ts';
import { getThreadPosition } from './relevance.ts';
import type { Conversations } from '../../platform/broker-client/broker-queries.ts';

interface ThreadReadsDependencies {
  readonly tables: Pick<Ledger, 'findNewestShown'>;
  readonly conversations: Pick<Conversations, 'getShard'>;
  readonly notices: Pick<NoticeFetcher, 'query'>;
  readonly log: Logger;
}

const REMEMBERED_MAX = 10_000;

export class ThreadReads {
  readonly #dependencies: ThreadReadsDependencies;
  /** A reply may be read before the push service responds. */
  readonly #recent = new BoundedSet<string>(REMEMBERED_MAX);

  constructor(dependencies: ThreadReadsDependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns positions that cover the displayed replies that these users have read. */
  async find(
    found: readonly FetchedNotice[],
    users: ReadonlyMap<string, unknown>,
  ): Promise<readonly ReadPosition[]> {
    const changed = found.flatMap(({ conversation, notice }) =>
      notice.members
        .filter(({ mayHaveReadThread }) => mayHaveReadThread)
        .map(({ user, readThrough }) => ({ user: encodeUuid(user), conversation, readThrough }))
        .filter(({ user }) => users.has(user)),
    );
    if (changed.length === 0) return [];
    const markers = new Map(changed.map((one) => [getMemberKey(one), one.readThrough]));
    const shown = await this.#dependencies.tables.findNewestShown(changed);
    const unread = shown.filter((one) => one.sequence > (markers.get(getMemberKey(one)) ?? 0));
    const reads = await Promise.all(unread.map((one) => this.#check(one)));
    return reads.flat();
  }

  /** Returns the positions that `find` has returned for the messages of these deliveries. */
  findCovering(deliveries: readonly Delivery[]): readonly ReadPosition[] {
    return deliveries
      .filter((one) => one.kind === 'message' && this.#recent.has(toKey(one)))
      .map(toReadPosition);
  }

  clear(): void {
    this.#recent.clear();
  }

  /** Never rejects, so that an unavailable shard does not delay other notifications. */
  async #check(shown: ShownMessage): Promise<readonly ReadPosition[]> {
    const { conversations, notices, log } = this.#dependencies;
    const { sequence } = shown;
    const [conversation, user] = [toRawId(shown.conversation), toRawId(shown.user)];
    const question = { conversation, after: sequence - 1, through: sequence, sinceIndex: 0 };
    try {
      const [answer] = await notices.query(conversations.getShard(conversation), [question], user);
      const message = answer?.notice.messages[0];
      if (answer === undefined || message === undefined) return [];
      if (getThreadPosition(answer.notice, message, user).readThrough < sequence) return [];
      this.#recent.add(toKey(shown));
      return [toReadPosition(shown)];
    } catch (cause) {
      log.debug('cannot check whether a thread reply was read', { cause: String(cause) });
      return [];
    }
  }
}

function toKey(message: ShownMessage): string {
  return `${getMemberKey(message)} ${message.sequence}`;
}

function toReadPosition({ user, conversation, sequence }: ShownMessage): ReadPosition {
  return { user, conversation, through: sequence };
}
