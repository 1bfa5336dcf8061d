/** Decides which parts of a message the app can show, and describes the others. */
import {
  type MessageRow,
  type Quote,
  summarizeMessage,
  type SummarySource,
  type TextMessage,
} from '@parley/sdk';
import { useMe } from '@parley/sdk/react';
import { strings } from '../i18n/strings.ts';

/** The first six bytes of "started" in base64. The other call messages offer nothing to join. */
const CALL_STARTED = /^c3RhcnRl/;

/** Returns the name of a feature that the message needs and the app lacks. */
export function findMissingFeature({ custom }: TextMessage): string | undefined {
  if (custom?.schema.startsWith('parley.call/'))
    return CALL_STARTED.test(custom.data) ? strings.calls : undefined;
  if (custom?.schema.startsWith('parley.reminder/')) return strings.reminderActions;
  return custom && strings.messagesOfThisType;
}

/** Whether a bot is still writing the message. */
export function isPreview(row: MessageRow): boolean {
  return 'isPreview' in row;
}

export function getBubbleText({
  content = {},
  mine,
}: MessageRow): NonNullable<TextMessage['text']> {
  if (content.custom?.schema === 'parley.call/1') return { body: summarize({ ...content, mine }) };
  return content.text?.body ? content.text : { body: content.fallback ?? '' };
}

export function summarize(
  source: SummarySource & {
    readonly deleted?: boolean;
    readonly expired?: boolean | undefined;
    readonly unreadable?: boolean;
  },
): string {
  if (source.unreadable) return strings.unreadable.preview;
  if (source.expired) return strings.messageExpired;
  return source.deleted
    ? strings.messageDeleted
    : summarizeMessage(source, strings) || strings.message;
}

/** Returns an empty string while the quote is loading, or cannot be decrypted. */
export function useQuoteSummary(quote: Quote | undefined): string {
  const mine = useMe().userId === quote?.sender;
  return quote?.deleted || quote?.text !== undefined ? summarize({ ...quote, mine }) : '';
}

export function summarizeRow({ deleted, expired, content, mine }: MessageRow): string {
  return summarize({ ...content, deleted, expired, mine });
}
