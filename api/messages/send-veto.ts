/**
 * Checks on a send that the log cannot perform: whether the other user in a direct conversation exists, whether the
 * sender is allowed to read the forwarded message, and whether the referenced files exist. The result is included in
 * the command as a veto, so that a retried send still returns its original commit.
 */
import { sameBytes } from '../../core/bytes.ts';
import { type Reason, ParleyError } from '../../core/errors.ts';
import { ID_BYTES, readMessageId, SEQUENCE_MAX } from '../../core/ids.ts';
import { messageIdRaw } from '../../core/portable/id-format.ts';
import type { Caller } from '../methods/caller.ts';
import { readDirectory } from '../sync/directory.ts';
import { findNonRegularUsers } from '../encryption/encryption-rules.ts';
import { canCopyBetween } from '../policy/copy-boundary.ts';
import { type ForwardSource, addForwardAuthor, removeForward } from './forward-author.ts';
import { retainMedia, retainFiles } from '../media/media-calls.ts';
import { readMessageAt } from '../routines/read-message.ts';
import { findUnknownUsers, type Routine, perform } from '../routines/routine.ts';
import type { PreparedSend } from './send.ts';
import type { Content } from '../methods/contract.ts';
import type { SendSource } from './send-paths.ts';

interface Findings {
  readonly veto?: Reason | undefined;
  /** The content with its forward's author, or without its forward. */
  readonly changed?: Content | undefined;
}

/** Fails if a lookup that could reject the send is unavailable. */
export function* findVeto(
  send: PreparedSend,
  caller: Caller,
  source: SendSource,
): Routine<Findings> {
  const { peer, commit } = send;
  const { path, token } = source;
  if (peer !== undefined && path.checksPeer && (yield* isConfirmedUnknown(peer)))
    return { veto: 'USER_UNKNOWN' };
  const founds = peer !== undefined && commit?.mlsEpoch === 0;
  if (founds && (yield* hasConfirmedNonHuman([peer, caller.user], caller)))
    return { veto: 'ENCRYPTION_MISMATCH' };
  const forward = yield* checkForward(send, caller, source);
  if (forward.veto !== undefined || send.mediaIds.length === 0) return forward;
  if (path.files === 'readable') return { ...forward, veto: yield* retainMedia(send, caller) };
  const access = path.files === 'own' ? { owner: caller.userId } : token?.files;
  return { ...forward, veto: access ? yield* retainFiles(send, access) : 'MEDIA_UNKNOWN' };
}

function* checkForward(
  { forwardOf, conversation, content, isImported }: PreparedSend,
  caller: Caller,
  { path, token }: SendSource,
): Routine<Findings> {
  const isStrict = path.unreadableForward === 'reject';
  // The original of an imported forward may not be on this server.
  if (forwardOf === undefined || path.unreadableForward === 'keep' || (isImported && !isStrict))
    return {};
  const deny = (veto: Reason): Findings =>
    isStrict ? { veto } : { changed: removeForward(content) };
  try {
    const source = yield* findForwardSource(forwardOf, caller);
    if (typeof source === 'string') return deny(source);
    if (!(yield* canCopyBetween(source.conversation, conversation, caller)))
      return deny('MESSAGE_UNKNOWN');
    if (
      token &&
      !(yield* perform({ ask: 'check', run: () => token.hasConversation(source.conversation) }))
    )
      return deny('MESSAGE_UNKNOWN');
    return token?.canReadMessages === false
      ? {}
      : { changed: addForwardAuthor(content, source.message) };
  } catch (error) {
    if (isStrict || !(error instanceof ParleyError)) throw error;
    // A backend's send must not depend on other shards, so the forward is stored without an author.
    return {};
  }
}

interface LocatedSource {
  readonly conversation: Uint8Array;
  readonly message: ForwardSource;
}

/**
 * If the user lookup is unavailable, the send goes ahead, as it does on a live connection. At worst, we end up with a
 * direct conversation that nobody reads.
 */
function* isConfirmedUnknown(user: Uint8Array): Routine<boolean> {
  try {
    return (yield* findUnknownUsers([user])).length > 0;
  } catch {
    return false;
  }
}

/**
 * A direct conversation can be encrypted only between human users. If the lookup is unavailable, the send proceeds. At
 * worst, a bot receives a message that it cannot read.
 */
function* hasConfirmedNonHuman(users: readonly Uint8Array[], caller: Caller): Routine<boolean> {
  try {
    return (yield* findNonRegularUsers(users, caller)).length > 0;
  } catch {
    return false;
  }
}

function* findForwardSource(message: Uint8Array, caller: Caller): Routine<Reason | LocatedSource> {
  // Waiting for recent joins needs every shard, so wait only if the message is not found without them.
  const known = yield* readDirectory(caller, SEQUENCE_MAX, { skipDeliveryWait: true });
  const found = yield* checkForwardSource(message, known.open, caller);
  if (found !== 'MESSAGE_UNKNOWN') return found;
  const { open } = yield* readDirectory(caller, SEQUENCE_MAX);
  return sameBytes(open, known.open) ? found : yield* checkForwardSource(message, open, caller);
}

/**
 * A message ID contains the message's sequence number and a suffix of the conversation ID, so only a few of the
 * caller's conversations can match.
 */
function* checkForwardSource(
  message: Uint8Array,
  open: Uint8Array,
  caller: Caller,
): Routine<Reason | LocatedSource> {
  const { timeMs, sequence } = readMessageId(message);
  for (let at = 0; at < open.length; at += ID_BYTES) {
    const key = open.slice(at, at + ID_BYTES);
    if (!sameBytes(messageIdRaw(timeMs, sequence, key), message)) continue;
    const found = yield* readMessageAt(key, sequence, caller);
    // A user who can read an encrypted message is allowed to forward it as plaintext.
    const { message: plaintext, sealed } = found?.content ?? {};
    const isMessage = plaintext !== undefined || sealed?.countable === true;
    if (found?.timeMs !== timeMs || (!found.deleted && !isMessage)) continue;
    return found.deleted ? 'TARGET_DELETED' : { conversation: key, message: found };
  }
  return 'MESSAGE_UNKNOWN';
}
