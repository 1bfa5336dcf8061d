/** Converts an encrypted row to displayable content: either the decrypted message or, for a commit, the notice shown to users. */
import { fromBase64 } from '../media/bytes.ts';
import type { Body, ConversationId } from '../protocol/contract.ts';
import type { AccountKeys } from './account-keys.ts';
import type { CommitChain } from './commit-chain.ts';
import { getVerifiedPeer } from './direct-peer.ts';
import type { E2eeClient, SealedRow } from './e2ee-interface.ts';
import type { KnownKeys } from './known-keys.ts';
import type { MessageCipher } from './message-cipher.ts';
import type { ReplayDetector } from './replay-detector.ts';
import type { Bytes } from './suite.ts';

interface RowSources {
  readonly id: ConversationId;
  readonly client: E2eeClient;
  readonly chain: CommitChain;
  readonly account: AccountKeys;
  readonly known: KnownKeys;
  readonly seal: MessageCipher;
  readonly places: ReplayDetector;
}

/** `secret` is the secret for the row's commit. Returns undefined if the row cannot be decrypted or fails authentication. */
export async function decryptRow(
  row: SealedRow,
  secret: Bytes | undefined,
  sources: RowSources,
): Promise<Body | undefined> {
  const { id, client, chain, account, seal, places } = sources;
  const { sealed, sequence, senderUserId = '', clientMessageId = '' } = row;
  if (sealed.kind === 'commit') {
    const isLocked = secret === undefined && account.account === undefined;
    return isLocked ? undefined : buildCommitNotice(row, sources);
  }
  const commit = sealed.mlsEpoch ?? 0;
  const accountKey = chain.getAccountKey(senderUserId, commit);
  if (secret === undefined || accountKey === undefined) return undefined;
  if (!chain.isCurrentAt(commit, sequence)) return undefined;
  const envelope = { conversationId: id, commit, senderUserId, clientMessageId };
  const bytes = fromBase64(sealed.ciphertext ?? '');
  // Do not show a message whose sender was forged.
  const body = await seal.open(bytes, envelope, { secret, accountKey }).catch(() => undefined);
  const epoch = client.conversation(id)?.epoch ?? 0;
  const place = { conversationId: id, epoch, clientMessageId, sequence };
  return body !== undefined && places.isFirst(place) ? body : undefined;
}

/** Returns `{}` if the commit does not need a notice. */
function buildCommitNotice(
  { sealed, sequence }: SealedRow,
  { id, client, chain, known }: RowSources,
): Body {
  const peer = getVerifiedPeer(client, id);
  // Row 1 of a group records its creation, whereas a direct conversation starts with the commit.
  const first = peer === undefined ? 1 : 0;
  const began = (sealed.previous ?? 0) === 0 && (sealed.mlsEpoch ?? 0) === first;
  const changed = chain.getChanged(sequence, (user, key) =>
    known.isChangedAt(user, key, { id, sequence }),
  );
  const added = chain.getAdded(sequence).filter((user) => user !== client.me() && user !== peer);
  const secured = {
    ...(began ? { began } : {}),
    ...(changed.length > 0 ? { changed } : {}),
    ...(added.length > 0 ? { added } : {}),
  };
  return Object.keys(secured).length === 0 ? {} : { secured };
}
