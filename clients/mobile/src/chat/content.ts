/** Decides which parts of a message the app can show, and describes the others. */
import type { Attachment, MessageRow, TextMessage } from '@parley/sdk';

const SUMMARY_UNITS_MAX = 1_000;

/** Photos are decrypted in JavaScript and held in memory. */
const PHOTO_BYTES_MAX = 5 * 1024 * 1024;
/** The first six bytes of "started" in base64. The other call messages offer nothing to join. */
const CALL_STARTED = /^c3RhcnRl/;

export function isPhoto({ mimeType = '', sizeBytes = 0 }: Attachment): boolean {
  return /^image\/(jpeg|png|gif|webp)$/.test(mimeType) && sizeBytes <= PHOTO_BYTES_MAX;
}

/** Returns the name of a feature that the message needs and the app lacks. */
export function findMissingFeature({
  custom,
  poll,
  buttons = [],
  attachments = [],
}: TextMessage): string | undefined {
  if (custom?.schema.startsWith('parley.call/'))
    return CALL_STARTED.test(custom.data) ? 'Calls' : undefined;
  if (custom?.schema.startsWith('parley.reminder/')) return 'Reminder actions';
  if (custom !== undefined) return 'Messages of this type';
  if (poll !== undefined) return 'Polls';
  if (buttons.length > 0) return 'Buttons';
  const file = attachments.find((attachment) => !isPhoto(attachment));
  return file && `${describeFile(file)}s`;
}

export function summarize({
  deleted,
  text,
  file,
}: {
  deleted?: boolean;
  text?: string | undefined;
  file?: Attachment | undefined;
}): string {
  if (deleted) return 'Message deleted';
  // The cut is far past the end of the visible lines.
  return text?.slice(0, SUMMARY_UNITS_MAX) || (file === undefined ? 'Message' : describeFile(file));
}

export function summarizeRow({ deleted, content }: MessageRow): string {
  return summarize({
    deleted,
    text: content?.text?.body || content?.fallback,
    file: content?.attachments?.[0],
  });
}

function describeFile(file: Attachment): string {
  if (isPhoto(file)) return 'Photo';
  if (file.mimeType?.startsWith('video/')) return 'Video';
  return file.waveform ? 'Voice message' : 'File';
}
