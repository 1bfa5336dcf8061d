/** Gives a browser what it needs to decrypt a message itself. Its service worker has no token, so it cannot fetch rows. */
import type { Plain } from '../../proto/codec.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Candidate } from './candidates.ts';
import type { EncryptedContent, EncryptedRow } from './contract.ts';
import type { NoticeFetcher } from './notice-fetcher.ts';
import { CONTENT_BYTES_MAX } from './providers/payload.ts';

type Send = Pick<Candidate, 'found' | 'message' | 'target'>;

/** A longer ciphertext cannot fit in a payload as Base64. */
const CIPHERTEXT_BYTES_MAX = (CONTENT_BYTES_MAX / 4) * 3;
/** The commits of a larger group rarely fit, and can be 128 KiB each. */
const COMMIT_MEMBERS_MAX = 32;

/** Never rejects. Omits the sends that get no ciphertext, and queries each commit once. */
export async function loadEncryptedContent(
  notices: Pick<NoticeFetcher, 'fetchRow'>,
  sends: readonly Send[],
): Promise<ReadonlyMap<object, EncryptedContent>> {
  const commits = new Map<string, Promise<EncryptedRow | undefined>>();
  const loads = sends.filter(allowsCiphertext).flatMap((send) => {
    const { conversation, notice } = send.found;
    const message = toEncryptedRow(send.message);
    if (message === undefined) return [];
    const key = `${conversation} ${message.mlsEpoch}`;
    if (!commits.has(key) && notice.members.length <= COMMIT_MEMBERS_MAX)
      commits.set(
        key,
        notices.fetchRow(notice.conversation, message.mlsEpoch).then(toCommit, () => undefined),
      );
    return Promise.resolve(commits.get(key)).then(
      (commit) => [send, { ...message, ...(commit && { commit }) }] as const,
    );
  });
  return new Map(await Promise.all(loads));
}

/** A notification can outlast a disappearing message, because Safari gets no retractions. */
function allowsCiphertext({ message, target }: Send): boolean {
  const isAllowed = target.provider === 'webpush' && target.preview === 'full';
  return isAllowed && message.content?.sealed?.expireAfterMs === 0;
}

/** A commit that creates the group needs private keys from the vault, which the service worker cannot read. */
function toCommit(row: Plain<Message> | undefined): EncryptedRow | undefined {
  const { kind, previous = 0 } = row?.content?.sealed ?? {};
  const commit = row && kind === 'commit' && previous > 0 ? toEncryptedRow(row) : undefined;
  return commit && { ...commit, previous };
}

function toEncryptedRow(row: Plain<Message>): EncryptedRow | undefined {
  const { senderUserId, clientMessageId, content } = row;
  if (!content?.sealed || content.sealed.ciphertext.length > CIPHERTEXT_BYTES_MAX) return undefined;
  const { mlsEpoch, ciphertext } = content.sealed;
  return {
    senderUserId,
    clientMessageId,
    mlsEpoch,
    ciphertext: Buffer.from(ciphertext).toString('base64'),
  };
}
