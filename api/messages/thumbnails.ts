/** Keeps thumbnails out of the log until every node can read them. An older node rejects a row with an unknown field. */
import { ParleyError } from '../../core/errors.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { LEVEL, requireFeatureLevel } from '../routines/feature-level.ts';
import type { Routine } from '../routines/routine.ts';

type TextMessage = NonNullable<Content['message']>;

export function hasThumbnails(message: TextMessage | undefined): message is TextMessage {
  return message?.attachments.some(({ thumbnail }) => thumbnail !== undefined) === true;
}

/** Returns the content without its thumbnails if the upgrade has not finished, and undefined if it can be stored as is. */
export function* removeEarlyThumbnails(
  content: Content | undefined,
  conversation: Uint8Array,
  caller: Caller,
): Routine<Content | undefined> {
  const changed = removeThumbnails(content);
  if (changed === undefined) return undefined;
  try {
    yield* requireFeatureLevel(conversation, caller, LEVEL.thumbnails);
    return undefined;
  } catch (error) {
    if (!(error instanceof ParleyError) || error.reason !== 'FEATURE_DISABLED') throw error;
  }
  return changed;
}

/** Returns undefined if the content has no thumbnails. */
export function removeThumbnails(content: Content | undefined): Content | undefined {
  const original = content?.message ?? content?.edit?.message;
  if (content === undefined || !hasThumbnails(original)) return undefined;
  const attachments = original.attachments.map((file) => ({ ...file, thumbnail: undefined }));
  const message = { ...original, attachments };
  return content.edit
    ? { ...content, edit: { ...content.edit, message } }
    : { ...content, message };
}
