/** Decides which parts of a message the app can show, and describes the others. */
import {
  type Attachment,
  type MessageRow,
  summarizeMessage,
  type SummarySource,
  type TextMessage,
} from '@parley/sdk';
import { strings } from '../i18n/strings.ts';

/** The SDK does not download a larger photo in place of a thumbnail. */
const PHOTO_BYTES_MAX = 5 * 1024 * 1024;
/** The first six bytes of "started" in base64. The other call messages offer nothing to join. */
const CALL_STARTED = /^c3RhcnRl/;

export function isPhoto({ mimeType = '', sizeBytes = 0, thumbnail }: Attachment): boolean {
  const fits = thumbnail !== undefined || sizeBytes <= PHOTO_BYTES_MAX;
  return fits && /^image\/(jpeg|png|gif|webp)$/.test(mimeType);
}

/** Returns the name of a feature that the message needs and the app lacks. */
export function findMissingFeature({
  custom,
  poll,
  buttons = [],
  attachments = [],
}: TextMessage): string | undefined {
  if (custom?.schema.startsWith('parley.call/'))
    return CALL_STARTED.test(custom.data) ? strings.calls : undefined;
  if (custom?.schema.startsWith('parley.reminder/')) return strings.reminderActions;
  if (custom !== undefined) return strings.messagesOfThisType;
  if (poll !== undefined) return strings.polls;
  if (buttons.length > 0) return strings.buttons;
  const file = attachments.find((attachment) => !isPhoto(attachment));
  if (file === undefined) return undefined;
  if (file.mimeType?.startsWith('video/')) return strings.videos;
  return file.waveform ? strings.voiceMessages : strings.files;
}

export function getBubbleText(content: TextMessage): NonNullable<TextMessage['text']> {
  if (content.custom?.schema === 'parley.call/1') return { body: summarize(content) };
  return content.text?.body ? content.text : { body: content.fallback ?? '' };
}

export function summarize(source: SummarySource & { readonly deleted?: boolean }): string {
  return source.deleted
    ? strings.messageDeleted
    : summarizeMessage(source, strings) || strings.message;
}

export function summarizeRow({ deleted, content }: MessageRow): string {
  return summarize({ ...content, deleted });
}
