/** The commands and queries that the handlers send to the broker. */
import { FEATURE_LEVEL } from '../../../broker/conversation/features.ts';
import { BUILT_IN, type ApplicationId } from '../../../core/application.ts';
import {
  COMMAND_KIND,
  NO_ID,
  type CloseConversationCommand,
  type SystemCommand,
} from '../../../core/command.ts';
import { encodeCommand } from '../../../core/command-codec.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId, getSlot, splitRawIds } from '../../../core/ids.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import { getSystemUser } from '../../../core/system-user.ts';
import type { Commit } from '../../../api/methods/caller.ts';
import { getQuery } from '../../../api/codecs/methods.ts';
import type { Stores } from '../../../api/store-client/stores.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type * as link from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ScanAnswer, ScanQuery } from '../../../proto/gen/parley/broker/v1/search_link_pb.ts';
import type * as conversations from '../../../proto/gen/parley/client/v1/conversations_pb.ts';
import type * as messages from '../../../proto/gen/parley/client/v1/messages_pb.ts';
import type * as threads from '../../../proto/gen/parley/client/v1/threads_pb.ts';
import type { Conversation } from '../../../proto/gen/parley/v1/types_pb.ts';
import { splitIntoChunks } from '../../../core/chunks.ts';
import { versionConflictError } from './request-rules.ts';
import { getWorkContext } from '../../../platform/system/work-context.ts';
import { decodeInSlices } from '../../../platform/system/time-slices.ts';

interface Queries {
  'Conversations.Get': [conversations.GetConversationRequest, Conversation];
  'Conversations.ListMembers': [
    conversations.ListMembersRequest,
    conversations.ListMembersResponse,
  ];
  'Messages.List': [messages.ListMessagesRequest, messages.ListMessagesResponse];
  'Threads.Get': [threads.GetThreadRequest, threads.GetThreadResponse];
  'Link.Details': [link.DetailsQuery, link.DetailsAnswer];
  'Link.Directory': [link.DirectoryQuery, link.DirectoryAnswer];
  'Link.Level': [link.LevelQuery, link.LevelAnswer];
  'Link.Members': [link.MembersQuery, link.MembersAnswer];
  'Link.Scan': [ScanQuery, ScanAnswer];
  'Link.Unread': [link.UnreadQuery, link.UnreadAnswer];
}

type ChangeListener = (conversation: Uint8Array) => void;
type WithoutHeader<C> = C extends unknown ? Omit<C, 'timeMs' | 'key' | 'caller'> : never;
type Change = WithoutHeader<SystemCommand | CloseConversationCommand>;

const UNREAD_AT_ONCE = 256;
/** The cost of a command or query to a work budget. */
const REQUEST_COST = 512;
/** A long command has a long text to index, or many members to notify. */
const LONG_BYTES = 2048;
const LONG_BYTE_COST = 32;

export class ConversationStore {
  readonly #stores: Pick<Stores, 'command' | 'query'>;
  readonly #shardCount: ShardCount;
  readonly #onChange: ChangeListener | undefined;
  /** A shard's feature level never decreases. */
  readonly #shardLevels = new Map<number, number>();

  constructor(
    stores: Pick<Stores, 'command' | 'query'>,
    shardCount: ShardCount,
    onChange?: ChangeListener,
  ) {
    this.#onChange = onChange;
    this.#stores = stores;
    this.#shardCount = shardCount;
  }

  /** Proposes the command before it returns, so commands for one conversation commit in call order. */
  propose(command: Uint8Array): Promise<Commit> {
    getWorkContext().charge?.(
      REQUEST_COST + command.length + LONG_BYTE_COST * Math.max(0, command.length - LONG_BYTES),
    );
    return new Promise((resolve, reject) => {
      this.#stores.command(command, (outcome) =>
        outcome instanceof ParleyError ? reject(explainError(outcome)) : resolve(outcome),
      );
    });
  }

  /** Changes a conversation as an application's system user. */
  async change(
    key: Uint8Array,
    change: Change,
    application: ApplicationId = BUILT_IN,
  ): Promise<Commit> {
    await this.requireUpgrade(key, getRequiredLevel(change, application));
    const caller = getSystemUser(application);
    return this.propose(encodeCommand({ ...change, timeMs: 0, key, caller })).finally(() =>
      this.#onChange?.(key),
    );
  }

  /** Returns when all rows are erased. Succeeds if the conversation is already deleted. */
  async delete(key: Uint8Array, application: ApplicationId, ifVersion = 0): Promise<void> {
    const deletion = { kind: COMMAND_KIND.setLifecycle, state: 'deleted' } as const;
    await this.change(key, { ...deletion, ifVersion }, application);
    // Unlike a second deletion, these steps cannot affect a conversation that has reused the key in the meantime.
    const step = { kind: COMMAND_KIND.trim, deletes: false, from: 0, through: 0, dueMs: 0 };
    for (let isErased = false; !isErased; )
      isErased = (await this.propose(encodeCommand({ ...step, timeMs: 0, key, caller: NO_ID })))
        .replayed;
  }

  /** Rejects with FEATURE_DISABLED until every replica of the conversation supports the feature level. */
  async requireUpgrade(
    conversation: Uint8Array,
    level: number = FEATURE_LEVEL.hardening,
  ): Promise<void> {
    const shard = this.#getShard(conversation);
    if ((this.#shardLevels.get(shard) ?? 0) >= level) return;
    const conversationId = encodeId('cnv', conversation);
    await this.query('Link.Level', conversation, { conversationId, level });
    this.#shardLevels.set(shard, level);
  }

  /** Without a user, a query can read every conversation. */
  async query<M extends keyof Queries>(
    method: M,
    key: Uint8Array,
    request: Fields<Queries[M][0]>,
    user: Uint8Array = NO_ID,
  ): Promise<Plain<Queries[M][1]>> {
    const { number, input, output } = getQuery(method);
    const bytes = await new Promise<Uint8Array>((resolve, reject) => {
      this.#stores.query({ number, key, user, device: NO_ID }, input.encode(request), (outcome) =>
        outcome instanceof ParleyError ? reject(explainError(outcome)) : resolve(outcome.bytes),
      );
    });
    const charge = (cost: number): void => getWorkContext().charge?.(REQUEST_COST + cost);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the codec belongs to the method
    return (await decodeInSlices(output, bytes, charge)) as Plain<Queries[M][1]>;
  }

  readDetails(
    conversation: Uint8Array,
    withRestrictions = false,
  ): Promise<Plain<link.DetailsAnswer>> {
    return this.query('Link.Details', conversation, { conversation, withRestrictions });
  }

  async listUnread(user: Uint8Array): Promise<Plain<link.UnreadConversation>[]> {
    const all = splitRawIds((await this.query('Link.Directory', user, {}, user)).open);
    const unread: Plain<link.UnreadConversation>[] = [];
    const readShard = async (shard: number): Promise<void> => {
      const ids = all.filter((id) => this.#getShard(id) === shard);
      for (const chunk of splitIntoChunks(ids, UNREAD_AT_ONCE)) {
        const request = { shard, user, conversations: Buffer.concat(chunk) };
        unread.push(...(await this.query('Link.Unread', chunk[0] ?? NO_ID, request)).conversations);
      }
    };
    await Promise.all(Array.from(new Set(all.map((id) => this.#getShard(id))), readShard));
    return unread;
  }

  #getShard(key: Uint8Array): number {
    return getSlot(key) % countShards(this.#shardCount);
  }
}

function getRequiredLevel(change: Change, application: ApplicationId): number {
  const isExtended =
    change.kind === COMMAND_KIND.createDirect ||
    change.kind === COMMAND_KIND.setLifecycle ||
    (change.kind === COMMAND_KIND.upsertGroup && change.extension !== undefined);
  if (isExtended || application !== BUILT_IN) return FEATURE_LEVEL.applications;
  return (change.ifVersion ?? 0) === 0 ? FEATURE_LEVEL.hardening : FEATURE_LEVEL.systemConditions;
}

export function unknownConversationError(): ParleyError {
  return new ParleyError(
    'CONVERSATION_UNKNOWN',
    'conversation not found: create it with UpsertConversation, or write a Parley ID as parley:cnv_…',
  );
}

function explainError(error: ParleyError): ParleyError {
  if (error.reason === 'VERSION_CONFLICT') return versionConflictError('conversation');
  if (error.reason === 'CONVERSATION_UNKNOWN') return unknownConversationError();
  // A leader that runs an older version does not know the query.
  return error.reason === 'PROTOCOL_UNSUPPORTED'
    ? new ParleyError('FEATURE_DISABLED', 'the server upgrade has not finished: upgrade every node')
    : error;
}
