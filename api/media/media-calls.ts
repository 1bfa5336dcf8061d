/**
 * Access control for viewing and referencing files. A file is visible to its uploader and to anyone who, according to
 * the log, can currently read a message that references it. This means that users who lose access to the message also
 * lose access to the file.
 */
import { EMPTY } from '../../core/bytes.ts';
import { type Reason, ParleyError } from '../../core/errors.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { SEQUENCE_MAX } from '../../core/ids.ts';
import { getFileKeys, getMediaIds } from '../../core/rules/message-media.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/client/v1/media_pb.ts';
import { parseAddress } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { checkFields } from '../validation/field-rule.ts';
import { isGuest } from '../roles/guests.ts';
import type { MethodOf } from '../methods/method-names.ts';
import { canCopyBetween } from '../policy/copy-boundary.ts';
import { readMessageAt } from '../routines/read-message.ts';
import { badField } from '../validation/field-errors.ts';
import { REQUEST_RULES } from '../validation/request-rules.ts';
import { callMedia, type Routine } from '../routines/routine.ts';
import { toReply, type Handlers } from '../routines/handler.ts';
import type { MediaReferences, MessageLocation } from '../routines/media-operations.ts';
import type { Media } from '../../proto/gen/parley/v1/types_pb.ts';
import type { RoutineMethod } from '../methods/method-table.ts';

/** Used in place of a message sequence number when a group's picture has changed. */
const PICTURES = SEQUENCE_MAX;

/** A send that references files or changes a message that may have referenced files. */
export interface MediaSend {
  readonly conversation: Uint8Array;
  readonly clientMessageId: Uint8Array;
  readonly mediaIds: readonly string[];
  readonly changes: number;
  /** Absent for a group's picture. */
  readonly content?: Content | undefined;
}

/** Decides which files a send can reference. */
export interface FileAccess {
  /** This user's uploads are always allowed. */
  readonly owner: string;
  readonly allowsForeign?: (mediaId: string) => Routine<boolean>;
}

export const MEDIA_HANDLERS: Handlers<MethodOf<'Media'> & RoutineMethod> = {
  'Media.Create': (request, caller) =>
    toReply(callMedia('createMedia', caller.userId, request, isGuest(caller))),
  'Media.OpenParts': ({ mediaId, parts }, { userId }) =>
    toReply(callMedia('openMediaParts', userId, mediaId, parts)),
  'Media.Complete': ({ mediaId, sha256 }, { userId }) =>
    toReply(callMedia('completeMedia', userId, mediaId, sha256)),
  'Media.Get': (request, caller) => toReply(getMedia(request, caller)),
  *'Media.Delete'({ mediaId }, caller) {
    yield* callMedia('deleteMedia', caller.userId, mediaId);
    return { response: {}, replayed: false };
  },
  *'Media.MakeLinkCard'(request, { userId }) {
    checkFields(request, REQUEST_RULES.MakeLinkCardRequest);
    return yield* toReply(callMedia('makeLinkCard', userId, request.url));
  },
};

function* getMedia(request: Plain<pb.GetMediaRequest>, caller: Caller): Routine<Fields<Media>> {
  const { mediaId, conversationId, sequence } = request;
  if (conversationId === '' && sequence !== 0) throw badField('conversationId', 'is required');
  const place =
    conversationId === ''
      ? undefined
      : { ...parseAddress(conversationId, caller.user, 'conversationId'), sequence };
  const keys = yield* place === undefined
    ? findKeys(mediaId, caller)
    : readKeysAt(mediaId, place, caller);
  if (keys === undefined) throw unknownMediaError();
  return yield* callMedia('showMedia', mediaId, keys);
}

/**
 * Returns undefined unless the caller uploaded the file or can read a message that references it, in the application of
 * `target` if given. Otherwise, returns the keys that the message gives for the file.
 */
function* findKeys(
  mediaId: string,
  caller: Caller,
  target?: Uint8Array,
): Routine<Uint8Array[] | undefined> {
  if (yield* callMedia('isMediaOf', caller.userId, mediaId)) return [];
  for (const place of yield* callMedia('placesOfMedia', mediaId)) {
    const keys = yield* readKeysAt(mediaId, place, caller);
    if (keys === undefined) continue;
    if (target === undefined || (yield* canCopyBetween(place.conversation, target, caller)))
      return keys;
  }
  return undefined;
}

function* readKeysAt(
  mediaId: string,
  { conversation, sequence }: MessageLocation,
  caller: Caller,
): Routine<Uint8Array[] | undefined> {
  const content = (yield* readMessageAt(conversation, sequence, caller))?.content;
  return getMediaIds(content).includes(mediaId) ? getFileKeys(content, mediaId) : undefined;
}

/** Only end-to-end encrypted content is exempt from the virus scan. The log rejects it in any other conversation. */
function toMediaReferences(send: MediaSend): Omit<MediaReferences, 'readable'> {
  const { conversation, clientMessageId, mediaIds, content, changes: sequence } = send;
  const keys = [...new Set(mediaIds)].flatMap((mediaId) => {
    const given = content === undefined ? [EMPTY] : getFileKeys(content.edit ?? content, mediaId);
    return given.map((key) => ({ mediaId, key }));
  });
  return { conversation, clientMessageId, mediaIds, keys, sequence };
}

/** Like `retainFiles`, for the files that the caller uploaded or can read. */
export function retainMedia(send: MediaSend, caller: Caller): Routine<Reason | undefined> {
  return retainFiles(send, {
    owner: caller.userId,
    *allowsForeign(mediaId) {
      return (yield* findKeys(mediaId, caller, send.conversation)) !== undefined;
    },
  });
}

/** Retains the files that the message references, or returns the reason that the message cannot be sent. */
export function* retainFiles(
  send: MediaSend,
  { owner, allowsForeign }: FileAccess,
): Routine<Reason | undefined> {
  if (send.mediaIds.length === 0) return undefined;
  const naming = toMediaReferences(send);
  const readable: string[] = [];
  let problems = yield* callMedia('nameMedia', owner, { ...naming, readable });
  for (const { mediaId, trouble: problem } of problems)
    if (problem === 'foreign' && allowsForeign && (yield* allowsForeign(mediaId)))
      readable.push(mediaId);
  if (readable.length > 0) problems = yield* callMedia('nameMedia', owner, { ...naming, readable });
  if (problems.length === 0) return undefined;
  const isLate = problems.every(({ trouble: problem }) => problem === 'not-ready');
  return isLate ? 'MEDIA_NOT_READY' : 'MEDIA_UNKNOWN';
}

/** Retains a file for use as a group's picture. Throws if the caller is not allowed to read the file. */
export function* retainGroupImage(
  conversation: Uint8Array,
  mediaId: string,
  caller: Caller,
): Routine<void> {
  const naming = { conversation, clientMessageId: NO_ID, mediaIds: [mediaId], changes: 0 };
  const veto = yield* retainMedia(naming, caller);
  if (veto !== undefined) throw new ParleyError(veto, 'picture not found');
  // Recheck whether the previous picture is still in use.
  yield* reportMediaChange({ ...naming, changes: PICTURES });
}

/** Reports that a message was edited or deleted, which may release a file. This is best effort. */
export function* reportMediaChange({ conversation, changes }: MediaSend): Routine<void> {
  if (changes === 0) return;
  try {
    yield* callMedia('mediaChanged', { conversation, sequence: changes });
  } catch {
    // A later scan of all references will pick up the change.
  }
}

function unknownMediaError(): ParleyError {
  return new ParleyError('MEDIA_UNKNOWN', 'file not found');
}
