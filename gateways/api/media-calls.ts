/**
 * Access control for viewing and referencing files. A file is visible to its uploader and to anyone who, according to
 * the log, can currently read a message that references it. A file therefore becomes inaccessible together with its
 * message.
 */
import type { Reason } from '../../core/errors.ts';
import { ParleyError } from '../../core/errors.ts';
import { NO_ID } from '../../core/command.ts';
import { SEQUENCE_MAX } from '../../core/ids.ts';
import { mediaIdsOf } from '../../core/message-media.ts';
import type { Plain } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/client/v1/media_pb.ts';
import { parseAddress } from './address.ts';
import type { Caller } from './caller.ts';
import { isGuest } from './guests.ts';
import type { MediaMethod } from './method-names.ts';
import { messageAt } from './one-message.ts';
import { checkPage } from './reference-rules.ts';
import { badField } from './refusals.ts';
import { askMedia, type Routine } from './routine.ts';

/** Used in place of a message sequence when a group's picture has changed. */
const PICTURES = SEQUENCE_MAX;

interface Answered {
  readonly response: object;
  readonly replayed: false;
}

interface Place {
  readonly conversation: Uint8Array;
  readonly sequence: number;
}

/** A send that references files or changes a message that may have referenced files. */
export interface Naming {
  readonly conversation: Uint8Array;
  readonly clientMessageId: Uint8Array;
  readonly mediaIds: readonly string[];
  readonly changes: number;
}

export function* mediaCall(
  method: MediaMethod,
  request: object,
  caller: Caller,
): Routine<Answered> {
  const { userId } = caller;
  // Requests were decoded with the method's descriptor, so these casts are safe.
  switch (method) {
    case 'Media.Create':
      return answered(yield* askMedia('createMedia', userId, request, isGuest(caller)));
    case 'Media.OpenParts': {
      const { mediaId, parts } = request as Plain<pb.OpenPartsRequest>;
      return answered(yield* askMedia('openMediaParts', userId, mediaId, parts));
    }
    case 'Media.Complete': {
      const { mediaId, sha256 } = request as Plain<pb.CompleteMediaRequest>;
      return answered(yield* askMedia('completeMedia', userId, mediaId, sha256));
    }
    case 'Media.Get':
      return answered(yield* getMedia(request as Plain<pb.GetMediaRequest>, caller));
    case 'Media.Delete': {
      const { mediaId } = request as Plain<pb.DeleteMediaRequest>;
      yield* askMedia('deleteMedia', userId, mediaId);
      return answered({});
    }
    case 'Media.MakeLinkCard': {
      const { url } = request as Plain<pb.MakeLinkCardRequest>;
      checkPage(url, 'url');
      return answered(yield* askMedia('makeLinkCard', userId, url));
    }
  }
}

function answered(response: object): Answered {
  return { response, replayed: false };
}

function* getMedia(request: Plain<pb.GetMediaRequest>, caller: Caller): Routine<object> {
  const { mediaId, conversationId, sequence } = request;
  if (conversationId === '' && sequence !== 0) throw badField('conversationId', 'is required');
  const place =
    conversationId === ''
      ? undefined
      : { ...parseAddress(conversationId, caller.user, 'conversationId'), sequence };
  if (place !== undefined && !(yield* isNamedAt(mediaId, place, caller))) throw unknownMedia();
  if (place === undefined && !(yield* mayRead(mediaId, caller))) throw unknownMedia();
  return yield* askMedia('showMedia', mediaId);
}

/** Whether the caller uploaded the file or can read a message that references it. */
function* mayRead(mediaId: string, caller: Caller): Routine<boolean> {
  if (yield* askMedia<boolean>('isMediaOf', caller.userId, mediaId)) return true;
  for (const place of yield* askMedia<readonly Place[]>('placesOfMedia', mediaId))
    if (yield* isNamedAt(mediaId, place, caller)) return true;
  return false;
}

function* isNamedAt(
  mediaId: string,
  { conversation, sequence }: Place,
  caller: Caller,
): Routine<boolean> {
  const message = yield* messageAt(conversation, sequence, caller);
  return mediaIdsOf(message?.content).includes(mediaId);
}

/** Retains the files for the message, or returns the reason that the message cannot be sent. */
export function* nameMedia(send: Naming, caller: Caller): Routine<Reason | undefined> {
  const { conversation, clientMessageId, mediaIds, changes: sequence } = send;
  const naming = { conversation, clientMessageId, mediaIds, sequence };
  const readable: string[] = [];
  let troubles = yield* askMedia<readonly { readonly mediaId: string; readonly trouble: string }[]>(
    'nameMedia',
    caller.userId,
    {
      ...naming,
      readable,
    },
  );
  for (const { mediaId, trouble } of troubles)
    if (trouble === 'foreign' && (yield* mayRead(mediaId, caller))) readable.push(mediaId);
  if (readable.length > 0)
    troubles = yield* askMedia('nameMedia', caller.userId, { ...naming, readable });
  if (troubles.length === 0) return undefined;
  const isLate = troubles.every(({ trouble }) => trouble === 'not-ready');
  return isLate ? 'MEDIA_NOT_READY' : 'MEDIA_UNKNOWN';
}

/** Retains a file as a group's picture. Rejects the file if the caller is not allowed to read it. */
export function* namePicture(
  conversation: Uint8Array,
  mediaId: string,
  caller: Caller,
): Routine<void> {
  const naming = { conversation, clientMessageId: NO_ID, mediaIds: [mediaId], changes: 0 };
  const veto = yield* nameMedia(naming, caller);
  if (veto !== undefined) throw new ParleyError(veto, 'picture not found');
  // Recheck whether the previous picture is still in use.
  yield* mediaChanged({ ...naming, changes: PICTURES });
}

/** Reports that a message was edited or deleted, which may release a file. This is best effort. */
export function* mediaChanged({ conversation, changes }: Naming): Routine<void> {
  if (changes === 0) return;
  try {
    yield* askMedia('mediaChanged', { conversation, sequence: changes });
  } catch {
    // A later scan of all references will pick up the change.
  }
}

function unknownMedia(): ParleyError {
  return new ParleyError('MEDIA_UNKNOWN', 'file not found');
}
