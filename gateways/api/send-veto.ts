/**
 * Checks on a send that the log cannot perform: whether the other user of a direct conversation exists, whether the
 * sender may read the forwarded message, and whether the referenced files exist. The result is included in the command
 * as a veto, so that a retried send still gets its original commit.
 */
import { sameBytes } from '../../core/bytes.ts';
import type { Reason } from '../../core/errors.ts';
import { ID_BYTES, messageIdRaw, readMessageId, SEQUENCE_MAX } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { DirectoryAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Caller } from './caller.ts';
import { othersThanPeople } from './encryption-rules.ts';
import { nameMedia, type Naming } from './media-calls.ts';
import { messageAt } from './one-message.ts';
import { query, unknownUsers, type Routine } from './routine.ts';
import type { PreparedSend } from './send.ts';

/** Returns undefined if there is no veto. Fails if the forwarded message cannot be looked up right now. */
export function* vetoOf(send: Asked, caller: Caller): Routine<Reason | undefined> {
  const { peer, forwardOf, mediaIds, commit } = send;
  if (peer !== undefined && (yield* isSurelyUnknown(peer))) return 'USER_UNKNOWN';
  const founds = peer !== undefined && commit?.mlsEpoch === 0;
  if (founds && (yield* isSurelyPlain([peer, caller.user], caller))) return 'ENCRYPTION_MISMATCH';
  const veto = forwardOf === undefined ? undefined : yield* ofForwarded(forwardOf, caller);
  return veto === undefined && mediaIds.length > 0 ? yield* nameMedia(send, caller) : veto;
}

type Asked = Pick<PreparedSend, 'peer' | 'forwardOf' | 'mediaIds' | 'commit'> & Naming;

/**
 * If the user lookup is unavailable, the send proceeds, as it does on a live connection. At worst, the log holds a
 * direct conversation that no one reads.
 */
function* isSurelyUnknown(user: Uint8Array): Routine<boolean> {
  try {
    return (yield* unknownUsers([user])).length > 0;
  } catch {
    return false;
  }
}

/**
 * A direct conversation can be encrypted only between human users. If the lookup is unavailable, the send proceeds. At
 * worst, a bot receives a message that it cannot read.
 */
function* isSurelyPlain(users: readonly Uint8Array[], caller: Caller): Routine<boolean> {
  try {
    return (yield* othersThanPeople(users, caller)).length > 0;
  } catch {
    return false;
  }
}

/**
 * A message ID contains the message's sequence and a suffix of its conversation's ID, so only a few of the caller's
 * conversations can match.
 */
function* ofForwarded(message: Uint8Array, caller: Caller): Routine<Reason | undefined> {
  const { timeMs, sequence } = readMessageId(message);
  const { open } = yield* query<Plain<DirectoryAnswer>>({
    method: 'Link.Directory',
    key: caller.user,
    caller,
    request: { sinceAccountSequence: SEQUENCE_MAX },
  });
  for (let at = 0; at < open.length; at += ID_BYTES) {
    const key = open.slice(at, at + ID_BYTES);
    if (!sameBytes(messageIdRaw(timeMs, sequence, key), message)) continue;
    const found = yield* messageAt(key, sequence, caller);
    // A reader may forward an encrypted message as plaintext.
    const { message: said, sealed } = found?.content ?? {};
    const isMessage = said !== undefined || sealed?.countable === true;
    if (found?.timeMs !== timeMs || (!found.deleted && !isMessage)) continue;
    return found.deleted ? 'TARGET_DELETED' : undefined;
  }
  return 'MESSAGE_UNKNOWN';
}
