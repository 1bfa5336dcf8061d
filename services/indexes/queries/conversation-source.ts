/** Reads the applications' conversations from the broker. */
import { BUILT_IN, type ApplicationId } from '../../../core/rules/application.ts';
import { isApplicationOwned, REMINDER_KEY_PREFIX } from '../../../core/rules/conversation-owner.ts';
import { ignoreReason } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { DetailsAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Journal } from '../../../platform/journal/contract.ts';
import { scanConversations } from '../../../platform/journal/scan-conversations.ts';
import type { AppUsers } from '../../accounts/identity/app-users/app-users.ts';
import type { ConversationEntry } from './contract.ts';
import { listConversationTerms } from './terms.ts';

type Details = Plain<DetailsAnswer>;

interface SourceOptions {
  readonly journal: Journal;
  readonly broker: { readDetails(conversation: Uint8Array): Promise<Details> };
  readonly appUsers: Pick<AppUsers, 'findIncludingErased'>;
  readonly shards: ShardCount;
}

interface Loaded {
  readonly id: Uint8Array;
  /** Undefined if the conversation does not exist or was deleted. */
  readonly details: Details | undefined;
}

const READS_AT_ONCE = 128;

export class ConversationSource {
  readonly journal: Journal;
  readonly #options: SourceOptions;

  constructor(options: SourceOptions) {
    this.journal = options.journal;
    this.#options = options;
  }

  /** Yields batches. `deleted` also has the conversations that queries must not return, such as the workspace's. */
  async *read(
    ids: readonly Uint8Array[],
  ): AsyncGenerator<{ entries: ConversationEntry[]; deleted: Uint8Array[] }> {
    for await (const batch of this.#load(ids)) {
      const appUsers = await this.#findBuiltInFounders(batch);
      const entries: ConversationEntry[] = [];
      const deleted: Uint8Array[] = [];
      for (const { id, details } of batch)
        if (
          details !== undefined &&
          !isReminderGroup(details) &&
          isApplicationOwned(details, (user) => appUsers.has(user))
        )
          entries.push(toEntry(id, details));
        else deleted.push(id);
      yield { entries, deleted };
    }
  }

  async *listAll(application: ApplicationId): AsyncGenerator<readonly Uint8Array[]> {
    invariant(application !== BUILT_IN, 'queries.application-named');
    // A split adds shards at the end, so the loop still reaches the conversations that moved.
    for (let shard = 0; shard < countShards(this.#options.shards); shard++)
      for await (const ids of scanConversations(this.journal, shard))
        for await (const batch of this.#load(ids)) {
          const own = batch.filter(({ details }) => details?.application === application);
          // An empty batch shows the caller that the scan is making progress.
          yield own.map(({ id }) => id);
        }
  }

  async *#load(ids: readonly Uint8Array[]): AsyncGenerator<readonly Loaded[]> {
    const load = async (id: Uint8Array): Promise<Loaded> => {
      const details = await this.#options.broker
        .readDetails(id)
        .catch(ignoreReason('CONVERSATION_UNKNOWN'));
      return { id, details: details?.deleted === true ? undefined : details };
    };
    for (let at = 0; at < ids.length; at += READS_AT_ONCE)
      yield await Promise.all(ids.slice(at, at + READS_AT_ONCE).map(load));
  }

  async #findBuiltInFounders(batch: readonly Loaded[]): Promise<ReadonlySet<string>> {
    const founders = batch.flatMap(({ details }) =>
      details?.application === BUILT_IN && details.key === '' ? details.founderUserIds : [],
    );
    if (founders.length === 0) return new Set();
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the broker returns only valid IDs
    const userIds = [...new Set(founders)] as UserId[];
    const accounts = await this.#options.appUsers.findIncludingErased(userIds);
    return new Set(accounts.map(({ userId }) => userId));
  }
}

export function isReminderGroup({ key }: Details): boolean {
  return key.startsWith(REMINDER_KEY_PREFIX);
}

export function toEntry(id: Uint8Array, { application, conversation }: Details): ConversationEntry {
  invariant(conversation !== undefined, 'queries.details-have-conversation');
  const { epoch, head, etag, createTimeMs, updateTimeMs, type, closed, custom } = conversation;
  return {
    conversation: id,
    application,
    epoch,
    revision: head + Number(etag),
    createTimeMs,
    activeTimeMs: updateTimeMs,
    terms: listConversationTerms({ type, closed, custom }),
  };
}
