/** The operator's view of groups: names, sizes and members, read from the conversations themselves. */
import { BUILT_IN } from '../core/rules/application.ts';
import type { Clock } from '../core/clock.ts';
import { hex } from '../core/bytes.ts';
import { ParleyError, fieldError, ignoreReason } from '../core/errors.ts';
import { parseId, splitRawIds } from '../core/ids.ts';
import { countShards, type ShardCount } from '../core/shard-count.ts';
import type { Fields, Plain } from '../proto/codec.ts';
import type * as pb from '../proto/gen/parley/admin/v1/groups_pb.ts';
import type { DetailsAnswer } from '../proto/gen/parley/broker/v1/link_pb.ts';
import { getSettingsKey } from '../broker/placement/shard-settings.ts';
import type { Conversation } from '../proto/gen/parley/v1/types_pb.ts';
import type { ApplicationDirectory } from '../services/accounts/applications/contract.ts';
import { foldName } from '../services/accounts/identity/text-rules.ts';
import type { BrokerClient } from '../platform/broker-client/broker-client.ts';
import type { AdminHandlers } from '../platform/service/admin-calls.ts';
import { type MemberSources, readMemberPage } from './group-members.ts';
import { countMessages } from './message-count.ts';

export interface GroupHandlers extends Pick<AdminHandlers, 'listGroups' | 'getGroup'> {
  /** Omits unnamed conversations, and those that are unavailable or that it has no time to read. */
  getNames(ids: readonly string[]): Promise<ReadonlyMap<string, string>>;
}

interface GroupServiceOptions extends MemberSources {
  readonly broker: Pick<BrokerClient, 'journal' | 'readDetails' | 'pages' | 'query'>;
  readonly applications: Pick<ApplicationDirectory, 'get'>;
  readonly shards: ShardCount;
  readonly clock: Clock;
}

const PAGE = 50;
const PAGE_MAX = 500;
const PAGE_MS = 500;
const AT_ONCE = 64;
/** A sequence number past the end of any log, because we only need the conversation and not its messages. */
const BEHIND_ALL = 2 ** 40;
const WITHOUT_ROWS = { through: BEHIND_ALL, changesThrough: BEHIND_ALL };
const NOT_SCANNED = Number.MAX_SAFE_INTEGER;

/**
 * A cursor for the listing. If a shard has no index of its groups, the listing first scans its stored conversations and
 * then those that have changed since they were stored.
 */
interface ListCursor {
  readonly shard: number;
  /** Changes after this index may be missing from the stored state. */
  readonly through: number;
  /** The last conversation scanned, or undefined once all stored conversations have been scanned. */
  readonly after: Uint8Array | undefined;
}

type Batch = readonly [ids: readonly Uint8Array[], next: ListCursor];

export class GroupService implements GroupHandlers {
  readonly #options: GroupServiceOptions;

  constructor(options: GroupServiceOptions) {
    this.#options = options;
  }

  readonly listGroups: GroupHandlers['listGroups'] = async ({ search, after, limit }) => {
    const { clock, shards } = this.#options;
    const wanted = limit > 0 ? Math.min(limit, PAGE_MAX) : PAGE;
    const untilMs = clock.monotonicMs() + PAGE_MS;
    const folded = foldName(search);
    const groups: Fields<pb.Group>[] = [];
    let cursor: ListCursor | undefined = parseCursor(after);
    while (cursor !== undefined && groups.length < wanted && clock.monotonicMs() < untilMs) {
      const [ids, next]: Batch =
        (await this.#searchIndex(cursor, folded, wanted - groups.length)) ??
        (await this.#listIds(cursor));
      groups.push(...(await this.#loadGroups(ids, folded)));
      cursor = next.shard < countShards(shards) ? next : undefined;
    }
    return { groups, next: cursor === undefined ? '' : formatCursor(cursor) };
  };

  readonly getGroup: GroupHandlers['getGroup'] = async (request) => {
    const { broker, clock } = this.#options;
    const { allowDirect, memberSearch: search, memberLimit: limit, countLimit } = request;
    const raw = parseId('cnv', request.conversationId, 'conversationId');
    const found = await broker.journal.readState(raw, WITHOUT_ROWS);
    if (found?.conversation === undefined || (found.conversation.kind !== 'group' && !allowDirect))
      throw new ParleyError(
        'CONVERSATION_UNKNOWN',
        allowDirect ? 'conversation not found: check the ID' : 'group not found',
      );
    const range = { ...found.conversation, first: found.first, countLimit };
    return {
      ...(await readMemberPage(this.#options, raw, { search, limit })),
      ...(request.countMessages &&
        (await countMessages({ pages: broker.pages, clock }, raw, range))),
      group: this.#toGroup(found.conversation, await broker.readDetails(raw)),
    };
  };

  async getNames(ids: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const { broker, clock } = this.#options;
    const untilMs = clock.monotonicMs() + PAGE_MS;
    const names = new Map<string, string>();
    const readName = async (id: string): Promise<void> => {
      const state = await broker.readDetails(parseId('cnv', id, 'conversationId'));
      if (state.conversation?.name) names.set(id, state.conversation.name);
    };
    for (let i = 0; i < ids.length && clock.monotonicMs() < untilMs; i += AT_ONCE)
      await Promise.allSettled(ids.slice(i, i + AT_ONCE).map(readName));
    return names;
  }

  /** Returns the next batch of conversations and the cursor to continue from. */
  async #listIds({ shard, through, after }: ListCursor): Promise<Batch> {
    const journal = this.#options.broker.journal;
    if (after === undefined) {
      const changed = await journal.readChanges(shard, through);
      // The stored state has the changes that the journal no longer has.
      if (changed.trimmed) return [[], shardStartCursor(shard)];
      const next = changed.hasMore
        ? { shard, through: changed.through, after }
        : shardStartCursor(shard + 1);
      return [splitRawIds(changed.conversations), next];
    }
    const stored = await journal.stored(shard, after);
    const ids = splitRawIds(stored.conversations).slice(0, AT_ONCE);
    const place = { shard, through: Math.min(through, stored.through) };
    return [ids, { ...place, after: ids.at(-1) }];
  }

  /** Returns undefined if the shard has no index, because it has too many groups or its leader runs an older version. */
  async #searchIndex(
    cursor: ListCursor,
    search: string,
    limit: number,
  ): Promise<Batch | undefined> {
    const { shard, through, after } = cursor;
    if (after === undefined || through !== NOT_SCANNED) return undefined;
    const answer = await this.#options.broker
      .query('Link.Groups', getSettingsKey(shard), { shard, search, after, limit })
      .catch(ignoreReason('PROTOCOL_UNSUPPORTED'));
    if (answer === undefined || answer.unindexed) return undefined;
    if (answer.loading) return [[], cursor];
    const ids = splitRawIds(answer.conversations);
    return [
      ids,
      ids.length < limit ? shardStartCursor(shard + 1) : { ...cursor, after: ids.at(-1) },
    ];
  }

  async #loadGroups(ids: readonly Uint8Array[], search: string): Promise<Fields<pb.Group>[]> {
    const { broker } = this.#options;
    const found: Fields<pb.Group>[] = [];
    for (let i = 0; i < ids.length; i += AT_ONCE) {
      const requests = ids.slice(i, i + AT_ONCE).map(async (raw) => {
        const details = await broker.readDetails(raw).catch(ignoreReason('CONVERSATION_UNKNOWN'));
        if (details?.conversation?.kind !== 'group' || details.conversation.groupDm) return [];
        if (!foldName(details.conversation.name).includes(search)) return [];
        if (details.deleted && (await broker.journal.readState(raw, WITHOUT_ROWS))?.held !== true)
          return [];
        return [this.#toGroup(details.conversation, details)];
      });
      found.push(...(await Promise.all(requests)).flat());
    }
    return found;
  }

  #toGroup(
    conversation: Plain<Conversation>,
    { application: id, key }: Plain<DetailsAnswer>,
  ): Fields<pb.Group> {
    const application = id === BUILT_IN ? '' : (this.#options.applications.get(id)?.name ?? '');
    return { ...toGroup(conversation), application, key };
  }
}

function toGroup(conversation: Plain<Conversation>): Fields<pb.Group> {
  const { conversationId, name, description, createTimeMs, updateTimeMs, closed } = conversation;
  return {
    ...{ conversationId, name, description, createTimeMs, updateTimeMs, closed },
    channel: conversation.channel,
    archived: conversation.archived,
    keepMs: conversation.keepMs,
    direct: conversation.kind !== 'group',
    members: conversation.memberCount,
    messages: conversation.messageCount,
    encrypted: conversation.encryption === 'mls',
  };
}

const PLACE = /^(\d{1,4})\.(\d{1,16})\.([0-9a-f]{32}|all|)$/;

function shardStartCursor(shard: number): ListCursor {
  return { shard, through: NOT_SCANNED, after: new Uint8Array(0) };
}

function parseCursor(text: string): ListCursor {
  if (text === '') return shardStartCursor(0);
  const [, shard, through, after = ''] = PLACE.exec(text) ?? [];
  if (shard === undefined)
    throw fieldError('after', 'after must be the `next` value of a previous response');
  const last = after === 'all' ? undefined : new Uint8Array(Buffer.from(after, 'hex'));
  return { shard: Number(shard), through: Number(through), after: last };
}

function formatCursor({ shard, through, after }: ListCursor): string {
  return `${shard}.${through}.${after === undefined ? 'all' : hex(after)}`;
}
