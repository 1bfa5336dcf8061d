/** Resolves Parley's user and conversation IDs to an application's own IDs and keys, for events and send hooks. */
import { getApplicationOfId, type ApplicationId } from '../../../core/rules/application.ts';
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../core/clock.ts';
import {
  isApplicationOwned,
  isOrWasAppUser,
  type AccountOrigin,
} from '../../../core/rules/conversation-owner.ts';
import { ignoreReason } from '../../../core/errors.ts';
import { decodeId, parseId, type UserId } from '../../../core/ids.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { DetailsAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';

export interface UserIds {
  readonly application: ApplicationId;
  /** Empty for workspace accounts, erased users and the system user. */
  readonly externalId: string;
  /** Stays true after an erasure. */
  readonly isAppUser: boolean;
}

interface CachedUser extends UserIds {
  readonly expireMs: number;
  /** The earliest time for a background refresh. */
  refreshMs: number;
}

/** The properties of a conversation that never change. */
export interface ConversationIds {
  readonly application: ApplicationId;
  readonly key: string;
  readonly type: string;
  readonly kind: 'direct' | 'group';
  readonly founderUserIds: readonly string[];
}

interface ResolvedConversation extends ConversationIds {
  /** False if the conversation belongs to the workspace. */
  readonly isApplicationOwned: boolean;
}

interface IdResolverOptions {
  readonly findAccounts: (userIds: readonly UserId[]) => Promise<readonly AccountOrigin[]>;
  readonly readDetails: (conversation: Uint8Array) => Promise<Plain<DetailsAnswer>>;
  readonly clock: Clock;
}

const USERS_MAX = 100_000;
const CONVERSATIONS_MAX = 20_000;
const USERS_AT_ONCE = 1_000;
const CONVERSATIONS_AT_ONCE = 32;
/** External IDs expire from the cache because their users can be erased. An account never gains an external ID. */
const EXTERNAL_ID_MS = 60_000;
const REFRESH_RETRY_MS = 5_000;

/** A lookup rejects if an ID is not cached and its database or shard is unavailable. */
export class IdResolver {
  readonly #options: IdResolverOptions;
  readonly #users = new BoundedMap<string, CachedUser>(USERS_MAX);
  readonly #conversations = new BoundedMap<string, ConversationIds>(CONVERSATIONS_MAX);
  readonly #loads = new Map<string, Promise<ConversationIds | undefined>>();

  constructor(options: IdResolverOptions) {
    this.#options = options;
  }

  async resolveUsers(userIds: Iterable<string>): Promise<ReadonlyMap<string, UserIds>> {
    const nowMs = this.#options.clock.monotonicMs();
    const users = new Map<string, UserIds>();
    const missing: UserId[] = [];
    for (const userId of new Set(userIds)) {
      const cached = this.#users.get(userId);
      if (cached !== undefined) users.set(userId, cached);
      if ((cached?.expireMs ?? -Infinity) <= nowMs && isUserId(userId)) missing.push(userId);
    }
    for (const chunk of splitIntoChunks(missing, USERS_AT_ONCE)) {
      const accounts = await this.#options.findAccounts(chunk).catch((thrown: unknown) => {
        if (!chunk.every((userId) => users.has(userId))) throw thrown;
      });
      if (accounts === undefined) continue;
      const appUsers = new Map(accounts.filter(isOrWasAppUser).map((one) => [one.userId, one]));
      for (const userId of chunk) {
        const externalId = appUsers.get(userId)?.external?.id ?? '';
        const expireMs = externalId === '' ? Infinity : nowMs + EXTERNAL_ID_MS;
        const user = {
          application: getApplicationOfId(userId),
          externalId,
          isAppUser: appUsers.has(userId),
          expireMs,
          refreshMs: expireMs,
        };
        this.#users.set(userId, user);
        users.set(userId, user);
      }
    }
    return users;
  }

  /** Returns undefined unless every user is cached. Includes expired entries, and refreshes them in the background. */
  getCachedUsers(userIds: readonly string[]): ReadonlyMap<string, UserIds> | undefined {
    const users = new Map<string, CachedUser>();
    for (const userId of userIds) {
      const cached = this.#users.get(userId);
      if (cached !== undefined) users.set(userId, cached);
      else if (isUserId(userId)) return undefined;
    }
    const nowMs = this.#options.clock.monotonicMs();
    const due = [...users].filter(([, { refreshMs }]) => refreshMs <= nowMs);
    for (const [, user] of due) user.refreshMs = nowMs + REFRESH_RETRY_MS;
    if (due.length > 0) this.resolveUsers(due.map(([userId]) => userId)).catch(() => undefined);
    return users;
  }

  /** Returns undefined if the conversation does not exist. Does not use the database. */
  async findConversation(conversationId: string): Promise<ConversationIds | undefined> {
    const cached = this.#conversations.get(conversationId);
    if (cached !== undefined) return cached;
    const shared = this.#loads.get(conversationId);
    // The conversation may have been created after the shared read began.
    if (shared !== undefined) return (await shared) ?? this.#loadConversation(conversationId);
    const load = this.#loadConversation(conversationId);
    this.#loads.set(conversationId, load);
    return load.finally(() => this.#loads.delete(conversationId));
  }

  /** Omits the conversations that do not exist. */
  async resolveConversations(
    conversationIds: readonly string[],
  ): Promise<ReadonlyMap<string, ResolvedConversation>> {
    const found = new Map<string, ConversationIds>();
    for (const chunk of splitIntoChunks([...new Set(conversationIds)], CONVERSATIONS_AT_ONCE))
      await Promise.all(
        chunk.map(async (id) => {
          const conversation = await this.findConversation(id);
          if (conversation !== undefined) found.set(id, conversation);
        }),
      );
    const owned = await this.filterApplicationOwned([...found.values()]);
    return new Map(
      Array.from(found, ([id, one]) => [id, { ...one, isApplicationOwned: owned.has(one) }]),
    );
  }

  /** Returns the conversations that belong to an application instead of the workspace. */
  async filterApplicationOwned(
    conversations: readonly ConversationIds[],
  ): Promise<ReadonlySet<ConversationIds>> {
    const undecided = conversations.filter((one) => !isApplicationOwned(one, () => false));
    const users = await this.resolveUsers(undecided.flatMap((one) => one.founderUserIds));
    const isAppUser = (userId: string): boolean => users.get(userId)?.isAppUser === true;
    return new Set(conversations.filter((one) => isApplicationOwned(one, isAppUser)));
  }

  async #loadConversation(conversationId: string): Promise<ConversationIds | undefined> {
    const raw = parseId('cnv', conversationId, 'conversationId');
    const details = await this.#options
      .readDetails(raw)
      .catch(ignoreReason('CONVERSATION_UNKNOWN'));
    if (details?.conversation === undefined) return undefined;
    const { application, key, founderUserIds, conversation } = details;
    const kind = conversation.kind === 'direct' ? 'direct' : 'group';
    const ids = {
      application,
      key,
      founderUserIds,
      kind,
      type: conversation.type,
    } as const;
    this.#conversations.set(conversationId, ids);
    return ids;
  }
}

function isUserId(text: string): text is UserId {
  return decodeId('usr', text) !== undefined;
}
