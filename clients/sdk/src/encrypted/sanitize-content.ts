/**
 * Pure functions that sanitize decrypted content, which the server cannot validate. Content is copied field by field
 * into the shape that the rest of the code expects. Limits similar to the server's are enforced, and links that a
 * browser would execute are removed.
 */
import type { Body, TextMessage } from '../protocol/contract.ts';
import { isId } from '../protocol/ids.ts';
import { findGraphemeStart, toSingleLine } from '../protocol/text-cleanup.ts';

/** A row that does not appear in a timeline. It has the shape of a control row without a target message. */
export const NO_ROW: Body = { pin: { target: {} } };

type Fields = Readonly<Record<string, unknown>>;
type Kind = 'text' | 'count' | 'base64';

const ATTACHMENT: Readonly<Record<string, Kind>> = {
  ...{ mediaId: 'text', name: 'text', preview: 'base64', key: 'text', digest: 'text' },
  ...{ mimeType: 'text', waveform: 'base64', width: 'count', height: 'count' },
  ...{ sizeBytes: 'count', durationMs: 'count' },
};
const ENTITY = {
  type: 'text',
  offset: 'count',
  length: 'count',
  userId: 'text',
  url: 'text',
} as const;
const ATTACHMENTS_MAX = 10;
const ENTITIES_MAX = 8_000;
/** In UTF-16 code units, enough for 8,000 characters. */
const BODY_UNITS_MAX = 16_000;
const EMOJI_UNITS_MAX = 64;
const NAME_UNITS_MAX = 200;
const DESCRIPTION_UNITS_MAX = 1_000;
const BASE64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}(?:==)?|[A-Za-z0-9+/]{3}=?)?$/;
const PAGE = /^https?:\/\/[^\s\p{Cc}]+$/iu;
const SCRIPT_URL = /^(javascript|vbscript|data|blob):/i;
/** Browsers ignore these characters anywhere in a URL scheme. */
const UNSEEN_IN_URL = /[\s\p{Cc}]+/gu;

/** Returns `NO_ROW` if nothing in the body is usable. */
export function sanitizeBody(body: Body): Body {
  const { message, edit, reaction, pin, update } = toFields(body);
  if (message !== undefined) return { message: sanitizeMessage(message) };
  if (edit !== undefined) {
    const target = sanitizeTarget(edit);
    return target === undefined
      ? NO_ROW
      : { edit: { target, message: sanitizeMessage(toFields(edit)['message']) } };
  }
  if (reaction !== undefined) {
    const target = sanitizeTarget(reaction);
    const { emoji, op } = toFields(reaction);
    const isEmoji =
      typeof emoji === 'string' && /^\S+$/u.test(emoji) && emoji.length <= EMOJI_UNITS_MAX;
    if (target === undefined || !isEmoji) return NO_ROW;
    return { reaction: { target, emoji, op: op === 'remove' ? 'remove' : 'add' } };
  }
  if (pin !== undefined) {
    const target = sanitizeTarget(pin);
    const op = toFields(pin)['op'] === 'remove' ? 'remove' : 'add';
    return target === undefined ? NO_ROW : { pin: { target, op } };
  }
  return sanitizeInfo(toFields(update));
}

/** Whether this kind of body comes from members rather than from the server. */
export function isMemberContent({ message, edit, reaction, pin, update }: Body): boolean {
  const content = message ?? edit ?? reaction ?? pin ?? update?.name ?? update?.description;
  return content !== undefined;
}

/** `fields` lists the fields that changed. If it is empty, the row only resends the current values to new members. */
function sanitizeInfo({ name, description, fields }: Fields): Body {
  const about = {
    ...(typeof name === 'string' ? { name: limitUnits(toSingleLine(name), NAME_UNITS_MAX) } : {}),
    ...(typeof description === 'string'
      ? { description: limitUnits(description, DESCRIPTION_UNITS_MAX) }
      : {}),
  };
  const keys = Object.keys(about);
  const changed = Array.isArray(fields) ? keys.filter((field) => fields.includes(field)) : [];
  return keys.length === 0 ? NO_ROW : { update: { fields: changed, ...about } };
}

function limitUnits(text: string, max: number): string {
  return text.slice(0, findGraphemeStart(text, max));
}

function toFields(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

function toList(value: unknown, max: number): readonly Fields[] {
  return Array.isArray(value) ? value.slice(0, max).map(toFields) : [];
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function hasKind(value: unknown, kind: Kind): boolean {
  if (kind === 'count') return isCount(value);
  return typeof value === 'string' && (kind === 'text' || BASE64.test(value));
}

/** Returns the fields in `form` that have the expected type. */
function pickFields(from: Fields, form: Readonly<Record<string, Kind>>): Fields {
  const found = Object.entries(form).filter(([name, kind]) => hasKind(from[name], kind));
  return Object.fromEntries(found.map(([name]) => [name, from[name]]));
}

function sanitizeTarget(change: unknown): { readonly sequence: number } | undefined {
  const { sequence } = toFields(toFields(change)['target']);
  return isCount(sequence) && sequence > 0 ? { sequence } : undefined;
}

function sanitizeMessage(value: unknown): TextMessage {
  const message = toFields(value);
  const { text, custom, card, silent, replyTo } = message;
  const attachments = toList(message['attachments'], ATTACHMENTS_MAX).flatMap(sanitizeAttachment);
  const { body } = toFields(text);
  const { schema, data } = toFields(custom);
  return {
    ...pickFields(message, { forwardOf: 'text', fallback: 'text', expireAfterMs: 'count' }),
    ...(typeof body === 'string' ? { text: sanitizeText(body, toFields(text)['entities']) } : {}),
    ...(attachments.length === 0 ? {} : { attachments }),
    ...(isCount(replyTo) && replyTo > 0 ? { replyTo } : {}),
    ...(typeof schema === 'string' && typeof data === 'string' ? { custom: { schema, data } } : {}),
    ...(silent === true ? { silent } : {}),
    ...sanitizeLinkPreview(toFields(card)),
  };
}

function sanitizeText(written: string, entities: unknown): NonNullable<TextMessage['text']> {
  const body = limitUnits(written, BODY_UNITS_MAX);
  const kept = toList(entities, ENTITIES_MAX).flatMap((each) => {
    const entity = pickFields(each, ENTITY) as { type?: string; url?: string; userId?: string };
    const { offset = 0, length = 0 } = entity as { offset?: number; length?: number };
    if (entity.type === undefined || length < 1 || offset + length > body.length) return [];
    if (entity.type === 'mention' && !isId('usr', entity.userId ?? '')) return [];
    const isScript = SCRIPT_URL.test((entity.url ?? '').replace(UNSEEN_IN_URL, ''));
    return isScript ? [] : [{ ...entity, type: entity.type }];
  });
  return kept.length === 0 ? { body } : { body, entities: kept };
}

function sanitizeAttachment(file: Fields): { readonly mediaId: string }[] {
  const kept = pickFields(file, ATTACHMENT);
  const { mediaId } = kept;
  return typeof mediaId === 'string' && isId('med', mediaId) ? [{ ...kept, mediaId }] : [];
}

function sanitizeLinkPreview(card: Fields): Pick<TextMessage, 'card'> {
  const { url, title, description } = card;
  if (typeof url !== 'string' || typeof title !== 'string' || !PAGE.test(url)) return {};
  const [picture] = sanitizeAttachment(toFields(card['picture']));
  const content = typeof description === 'string' ? { description } : {};
  return { card: { url, title, ...content, ...(picture === undefined ? {} : { picture }) } };
}
