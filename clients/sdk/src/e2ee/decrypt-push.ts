/**
 * Decrypts the message in a Web Push payload while no client is running. It uses the client's own code on a view of the
 * device that drops writes and has no network, so a commit in the payload is applied only in memory.
 */
import { sanitizeBody } from '../encrypted/sanitize-content.ts';
import { platformHost } from '../host.ts';
import type {
  ConversationId,
  ConversationResource,
  Message,
  Sequence,
  TextMessage,
  UserId,
} from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import { directConversationId } from '../protocol/ids.ts';
import { type StorePort, under } from '../storage/store-port.ts';
import { Cell } from '../store.ts';
import { AccountKeys } from './account-keys.ts';
import { CommitChain } from './commit-chain.ts';
import { decryptRow } from './decrypt-row.ts';
import { DeviceStore } from './device-store.ts';
import type { E2eeClient, EncryptionState, SealedRow } from './e2ee-interface.ts';
import { EncryptedSet } from './encrypted-set.ts';
import { ENVELOPE } from './envelope.ts';
import { Groups } from './group.ts';
import { KnownKeys } from './known-keys.ts';
import { MessageCipher } from './message-cipher.ts';
import { ReplayDetector } from './replay-detector.ts';

interface PushedRow {
  readonly senderUserId: UserId;
  readonly clientMessageId: string;
  readonly mlsEpoch: Sequence;
  readonly ciphertext: string;
  readonly previous?: Sequence;
}

/** The fields of a push payload that decryption needs (docs/administer/push.md). */
export interface EncryptedPush {
  readonly conversationId: ConversationId;
  readonly sequence: Sequence;
  readonly encrypted: PushedRow & { readonly commit?: PushedRow };
}

export interface DecryptedPush {
  /** Authenticated by the message's signature. */
  readonly senderUserId: UserId;
  /** Undefined for a DM, in which the sender is the other user. */
  readonly group?: { readonly name: string };
  readonly content: TextMessage;
}

interface PushDevice {
  readonly userId: UserId;
  /** The client's store. It must be open, and is only read. */
  readonly store: Pick<StorePort, 'readOwn' | 'readCache'>;
}

/** The number of cached rows, starting at the newest, that are checked for a replay. */
const REPLAY_ROWS = 200;

/**
 * Returns undefined unless the payload holds another user's new message that this device can decrypt and verify, and
 * that is neither silent nor disappearing. May reject if the payload is malformed or the store fails.
 */
export async function decryptPush(
  push: EncryptedPush,
  device: PushDevice,
): Promise<DecryptedPush | undefined> {
  const { conversationId: id, encrypted } = push;
  const { senderUserId } = encrypted;
  const { userId, store } = device;
  const [cached] = await store.readCache('conversations', { from: [id], through: [id] });
  const known = (cached?.value as { resource?: ConversationResource } | undefined)?.resource;
  const isDirect = directConversationId(userId, senderUserId) === id;
  if (senderUserId === userId || !(isDirect || known?.kind === 'group')) return undefined;
  if (await isReplayedOrDeleted(push, store)) return undefined;
  const content = await decryptContent(push, createReadOnlyClient(push, device));
  if (content === undefined || content.silent || content.expireAfterMs || known?.messageTimerMs)
    return undefined;
  return { senderUserId, content, ...(!isDirect && { group: { name: known?.name ?? '' } }) };
}

async function isReplayedOrDeleted(
  { conversationId, sequence, encrypted }: EncryptedPush,
  store: PushDevice['store'],
): Promise<boolean> {
  const range = { ...under(conversationId), reverse: true, limit: REPLAY_ROWS };
  return (await store.readCache('messages', range)).some(({ value }) => {
    const row = value as Message;
    const isSame = row.clientMessageId === encrypted.clientMessageId;
    return row.sequence === sequence ? !isSame || row.deleted === true : isSame;
  });
}

async function decryptContent(
  { conversationId: id, sequence, encrypted }: EncryptedPush,
  client: E2eeClient,
): Promise<TextMessage | undefined> {
  const groups = await Groups.open();
  const shelf = new DeviceStore(client);
  // The account's own keys are never loaded, so the chain does not turn to the vault.
  const account = new AccountKeys({
    ...{ client, groups, shelf, packagesMax: 0 },
    state: new Cell<EncryptionState>({ phase: 'locked', hasRecovery: false }),
    encrypted: new EncryptedSet({
      client: () => client,
      decrypt: async () => undefined,
      onShareError: ignore,
    }),
  });
  const chain = new CommitChain({
    ...{ id, client, groups, account, shelf },
    onMembers: ignore,
    renew: ignore,
  });
  const { mlsEpoch: commit, senderUserId } = encrypted;
  const latest = await chain.getLatest();
  // The server chooses `sequence`, so it could otherwise present a removed member's message as an old one.
  if (latest === undefined || commit < latest.sequence) return undefined;
  const secret = await chain.secret(commit);
  const known = new KnownKeys(shelf);
  if (commit > latest.sequence) {
    await known.load();
    const ref = { id, sequence: commit };
    // The timeline warns of a changed key, but a notification cannot.
    const changed = chain.getChanged(commit, (user, key) => known.isChangedAt(user, key, ref));
    if (changed.includes(senderUserId)) return undefined;
  }
  const body = await decryptRow(toSealedRow(encrypted, sequence, 'app'), secret, {
    ...{ id, client, chain, account, known },
    seal: new MessageCipher(groups.suite.signature),
    places: new ReplayDetector(),
  });
  return body && sanitizeBody(body).message;
}

function createReadOnlyClient(
  { conversationId, encrypted }: EncryptedPush,
  { userId, store }: PushDevice,
): E2eeClient {
  const { senderUserId, mlsEpoch, commit } = encrypted;
  const reject = (): Promise<never> =>
    Promise.reject(new ClientError('BACKEND_UNAVAILABLE', 'a push is decrypted offline'));
  return {
    url: '',
    host: platformHost(),
    me: () => userId,
    deviceId: () => '',
    isReady: () => false,
    isOffered: () => undefined,
    isOptional: () => false,
    call: reject,
    refresh: reject,
    conversation: () => undefined,
    // Callers check the peer against the conversation's ID.
    peerOf: (id) => (id === conversationId ? senderUserId : undefined),
    row: async (_id, sequence) => {
      if (commit === undefined || sequence !== mlsEpoch) return undefined;
      const { sealed, ...row } = toSealedRow(commit, sequence, 'commit');
      return { ...row, content: { sealed } };
    },
    keysCame: ignore,
    encryptionChanged: ignore,
    read: (key) => store.readOwn('meta', under(...key)),
    write: async () => undefined,
  };
}

function toSealedRow(row: PushedRow, sequence: Sequence, kind: 'app' | 'commit'): SealedRow {
  const { senderUserId, clientMessageId, mlsEpoch, ciphertext, previous = 0 } = row;
  const sealed = { ...ENVELOPE, kind, mlsEpoch, ciphertext, previous };
  return { sequence, senderUserId, clientMessageId, sealed };
}

function ignore(): void {
  // Nothing outlives the call.
}
