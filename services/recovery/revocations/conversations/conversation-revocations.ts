/**
 * Brings restored conversations up to date with everything that ended access: their own entries, and the erasures and
 * blocks in the restored database. The server would apply the last two only after it has begun to serve.
 */
import { getSettingsKey } from '../../../../broker/placement/shard-settings.ts';
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { COMMAND_KIND, commandKey, NO_ID } from '../../../../core/commands/command.ts';
import { encodeCommand } from '../../../../core/commands/command-codec.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { parseId, type UserId } from '../../../../core/ids.ts';
import type { Logger } from '../../../../core/monitoring/observe.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';
import type { Database } from '../../../../platform/database/database.ts';
import { encodeBlock } from '../../../accounts/access/user-watcher.ts';
import { listDueMessageErasures } from '../../../accounts/identity/erasure/pg-erasures.ts';
import { PgHolds } from '../../../accounts/identity/erasure/pg-holds.ts';
import type { KeyWrap } from '../../../accounts/identity/ports.ts';
import { PgContacts } from '../../../accounts/identity/profiles/pg-contacts.ts';
import { NameEncryption } from '../../../accounts/identity/users/name-encryption.ts';
import { deleteMessagesOf } from '../../../accounts/privacy/personal-chats.ts';
import { finishDeletedItems } from '../../../team/scheduling/restore.ts';
import type { Revocation } from '../contract.ts';
import { toConversationEntry } from './conversation-entries.ts';
import { omitRecordedEntries } from './recorded-entries.ts';
import { createReplayResult, replayEntries, type ReplayResult } from './replay-entries.ts';

/** A store that serves no clients, contacts no peer and deletes nothing by itself. */
export interface IsolatedStore {
  readonly broker: BrokerClient;
  isLocal(key: Uint8Array): boolean;
  flush(): Promise<void>;
  close(): Promise<void>;
}

interface ConversationRevocationOptions {
  /** Its data directory must have begun the new epoch. */
  readonly node: {
    openIsolatedStore(log: Logger): Promise<IsolatedStore>;
    openKeyWrap(): KeyWrap;
  };
  /** The restored and migrated accounts database. Undefined on a node without one. */
  readonly database: Database | undefined;
  /** Oldest first. Entries of other sources are ignored. */
  readonly entries: readonly Revocation[];
  /** True if the age of the store is unknown, so that it may already have most of the entries. */
  readonly omitsRecorded?: boolean;
  readonly log: Logger;
  readonly onProgress?: ((done: number, all: number) => void) | undefined;
}

interface DatabaseEffects {
  /** Concatenated raw IDs. */
  readonly held: Uint8Array;
  readonly erasedUsers: readonly UserId[];
  readonly blocks: readonly Uint8Array[];
}

const NO_EFFECTS: DatabaseEffects = { held: new Uint8Array(0), erasedUsers: [], blocks: [] };
const COMMANDS_AT_ONCE = 256;
/** Later than any change. */
const END_MS = Date.UTC(9999, 0);

/** Safe to repeat. The store is opened only if there is something to apply. */
export async function applyConversationRevocations(
  options: ConversationRevocationOptions,
): Promise<ReplayResult> {
  const { node, database, log, onProgress } = options;
  const entries = options.entries.filter(({ source }) => source === 'conversations');
  if (database !== undefined) await finishDeletedItems(database, entries.flatMap(toDeletedMessage));
  const { held, erasedUsers, blocks } =
    database === undefined ? NO_EFFECTS : await readEffects(database, node.openKeyWrap());
  if (entries.length + erasedUsers.length + blocks.length === 0) return createReplayResult();
  const store = await node.openIsolatedStore(log);
  try {
    // The holds come first, so that the store preserves the held content that the following steps delete.
    await sendHolds(store, held);
    const missing = options.omitsRecorded
      ? await omitRecordedEntries(store, listLocalShards(store), entries)
      : entries;
    const result = await replayEntries(store, missing, (done) =>
      onProgress?.(done, missing.length),
    );
    const postpone = (error: unknown): void => {
      if (!(error instanceof ParleyError)) throw error;
      log.warn(`a block or an erasure takes effect only after the server starts: ${error.message}`);
    };
    const local = blocks.filter((command) => store.isLocal(commandKey(command)));
    for (const commands of splitIntoChunks(local, COMMANDS_AT_ONCE))
      await Promise.all(commands.map((command) => store.broker.propose(command).catch(postpone)));
    await eraseMessages(store, erasedUsers, postpone);
    return result;
  } finally {
    await store.close();
  }
}

function toDeletedMessage(entry: Revocation): { userId: string; clientMessageId: string }[] {
  const { userId, message } = toConversationEntry(entry);
  return userId && message ? [{ userId, clientMessageId: message.clientMessageId }] : [];
}

async function readEffects(database: Database, keyWrap: KeyWrap): Promise<DatabaseEffects> {
  const encryption = new NameEncryption(database);
  await encryption.open(keyWrap);
  const { sealer } = encryption;
  const { held } = await new PgHolds(database, sealer).getHeldIds({ shards: 0, epoch: 0 });
  const contacts = await new PgContacts(database, sealer).listUnsettled(END_MS, 2 ** 31 - 1);
  const erasedUsers = await listDueMessageErasures(database);
  return { held, erasedUsers, blocks: contacts.map(encodeBlock) };
}

function listShardKeys({ broker }: IsolatedStore): Uint8Array[] {
  return Array.from({ length: broker.shardCount }, (_, shard) => getSettingsKey(shard));
}

function listLocalShards(store: IsolatedStore): number[] {
  return listShardKeys(store).flatMap((key, shard) => (store.isLocal(key) ? shard : []));
}

/** Only adds holds. The server releases the lifted ones when it starts. */
async function sendHolds(store: IsolatedStore, held: Uint8Array): Promise<void> {
  if (held.length === 0) return;
  const holds = { kind: COMMAND_KIND.holds, timeMs: 0, caller: NO_ID, held, merges: true };
  const local = listShardKeys(store).filter((key) => store.isLocal(key));
  for (const keys of splitIntoChunks(local, COMMANDS_AT_ONCE))
    await Promise.all(keys.map((key) => store.broker.propose(encodeCommand({ ...holds, key }))));
}

/** The server's eraser does the rest of each erasure, and releases the files. */
async function eraseMessages(
  store: IsolatedStore,
  userIds: readonly UserId[],
  postpone: (error: unknown) => void,
): Promise<void> {
  const { broker } = store;
  // A user's list of conversations needs every shard.
  if (!listShardKeys(store).every((key) => store.isLocal(key))) return;
  for (const userId of userIds) {
    const keys = await broker.listConversations(parseId('usr', userId, 'userId')).catch(postpone);
    for (const key of keys ?? []) await deleteMessagesOf(broker, key, userId).catch(postpone);
  }
}
