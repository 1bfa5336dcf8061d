/** Builds the notification content for a message, showing only as much as the device's owner allows. */
import { encodeId, decodeUuid } from '../../core/ids.ts';
import { truncate } from '../../core/portable/text/text-cleanup.ts';
import { markDirection, prefixSender } from '../../core/portable/text/text-direction.ts';
import { isThreadOnly } from '../../core/portable/messages/thread-only.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { PushMessage, PushTarget } from './contract.ts';
import { buildExcerpt } from './excerpt.ts';
import { getStrings } from '../../platform/i18n/strings.ts';

export interface MessageContext {
  /** A UUID. */
  readonly conversation: string;
  readonly isGroup: boolean;
  readonly name: string;
  readonly sender: string;
  readonly message: Plain<Message>;
  /** Replaces the text and the sender of a reminder. */
  readonly reminderText?: string | undefined;
  readonly language?: string | undefined;
  readonly isMention: boolean;
  readonly isQuiet: boolean;
  readonly badge: number | undefined;
  readonly count: number;
  readonly nowMs: number;
  /** Whether the operator lets Apple and Google read who sent an encrypted DM. */
  readonly namesEncryptedSender?: boolean | undefined;
}

const PREVIEW_CODE_POINTS = 160;
const DAY_MS = 24 * 3600 * 1000;
const MESSAGE_LIFE_MS = 3 * DAY_MS;

/** By message and language, because a message can have thousands of recipients. */
const previews = new WeakMap<object, Map<object, string>>();

export function buildPushMessage(
  context: MessageContext,
  { preview, provider, application }: Pick<PushTarget, 'preview'> & Partial<PushTarget>,
): PushMessage {
  const { conversation, isGroup, name, sender, message, isQuiet, badge, isMention } = context;
  const text = preview === 'full' ? markDirection(buildPreview(context)) : '';
  const conversationId = toConversationId(conversation);
  // By default, reveal nothing about end-to-end encrypted messages to push providers.
  const isSealed = message.content?.sealed !== undefined;
  const isNamed = preview !== 'none' && !isSealed;
  const senderName = isSealed && !isGroup && preview !== 'none' ? sender : '';
  // The system displays these notifications without running the app, so the name must be in the title.
  const isMobile = provider === 'apns' || provider === 'fcm';
  const revealsSender = context.namesEncryptedSender && isMobile && application === undefined;
  const hiddenTitle = revealsSender ? senderName : '';
  const withSender = text === '' ? sender : prefixSender(sender, text);
  const inGroup = context.reminderText === undefined ? withSender : text;
  return {
    kind: 'message',
    collapseId: conversationId,
    isQuiet,
    lifeMs: computeTtl(message, context.nowMs),
    badge,
    count: context.count,
    ...(context.language && { language: context.language }),
    ...(senderName && { senderName }),
    title: !isNamed ? hiddenTitle : isGroup ? name || sender : sender,
    body: !isNamed ? '' : isGroup && name !== '' ? inGroup : text,
    data: {
      conversationId,
      sequence: message.sequence,
      ...(isMention && !isSealed ? { mention: 1 } : {}),
      ...(isThreadOnly(message.content) ? { thread: 1 } : {}),
      // Tell the device that it is allowed to show the names, which it can look up locally.
      ...(isSealed && preview !== 'none' ? { sealed: 1 } : {}),
    },
  };
}

/** Builds a push that removes this conversation's notification from a device, if one is showing. */
export function buildReadPush(
  conversation: string,
  sequence: number,
  badge: number | undefined,
): PushMessage {
  const conversationId = toConversationId(conversation);
  return {
    kind: 'read',
    collapseId: conversationId,
    isQuiet: true,
    lifeMs: DAY_MS,
    badge,
    title: '',
    body: '',
    data: { conversationId, sequence },
  };
}

/** Limits the notification's lifetime, so that a push service does not deliver it after the message has expired. */
function computeTtl({ content, timeMs }: Plain<Message>, nowMs: number): number {
  const expireAfterMs = (content?.message ?? content?.sealed)?.expireAfterMs ?? 0;
  if (expireAfterMs === 0) return MESSAGE_LIFE_MS;
  return Math.max(0, Math.min(MESSAGE_LIFE_MS, timeMs + expireAfterMs - nowMs));
}

function buildPreview({ message, reminderText, language }: MessageContext): string {
  if (reminderText) return truncate(reminderText, PREVIEW_CODE_POINTS, '…');
  const strings = getStrings(language).push;
  const known = previews.get(message) ?? new Map<object, string>();
  const preview =
    known.get(strings) ??
    truncate(buildExcerpt(message.content?.message, language), PREVIEW_CODE_POINTS, '…');
  previews.set(message, known.set(strings, preview));
  return preview;
}

function toConversationId(uuid: string): string {
  return encodeId('cnv', decodeUuid(uuid) ?? new Uint8Array(16));
}
