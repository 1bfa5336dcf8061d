/** Validates a message's references: files, links and link previews. */
import { FILE_NAME_CODE_POINTS_MAX } from '../../core/file-name.ts';
import { parseId } from '../../core/ids.ts';
import type { Content } from './contract.ts';
import * as limits from './limits.ts';
import { badField, checkCount, tooLarge } from './field-errors.ts';
import { checkText } from './text-rules.ts';

type TextMessage = NonNullable<Content['message']>;

const ATTACHMENT_BYTES = [
  ['preview', limits.PREVIEW_BYTES_MAX],
  ['key', 64],
  ['digest', 32],
  ['waveform', 100],
] as const;
/** URLs that a browser would run as a script, or render as a page authored by the sender. */
const SCRIPT_URL = /^(javascript|vbscript|data|blob):/i;
/** Browsers ignore these characters anywhere in a URL scheme. */
const UNSEEN_IN_URL = /[\s\p{Cc}]+/gu;
const PAGE = /^https?:\/\/[^\s\p{Cc}]+$/iu;

export function checkLink(url: string, field: string): void {
  checkText(url, { field, max: limits.URL_CODE_POINTS_MAX });
  if (SCRIPT_URL.test(url.replace(UNSEEN_IN_URL, '')))
    throw badField(field, 'is not a link to a web page');
}

/** Throws unless the URL is a web page URL. */
export function checkPageUrl(url: string, field: string): void {
  checkText(url, { field, max: limits.URL_CODE_POINTS_MAX });
  if (!PAGE.test(url)) throw badField(field, 'must be an http or https URL');
}

export function checkLinkPreview(card: NonNullable<TextMessage['card']>, field: string): void {
  checkPageUrl(card.url, `${field}.url`);
  checkText(card.title, { field: `${field}.title`, max: limits.LINK_TITLE_CODE_POINTS_MAX });
  checkText(card.description, {
    field: `${field}.description`,
    max: limits.DESCRIPTION_CODE_POINTS_MAX,
    mayBeEmpty: true,
  });
  if (card.picture !== undefined) checkAttachment(card.picture, `${field}.picture`);
}

export function checkAttachment(
  attachment: TextMessage['attachments'][number],
  field: string,
): void {
  parseId('med', attachment.mediaId, `${field}.mediaId`);
  checkText(attachment.name, {
    field: `${field}.name`,
    max: FILE_NAME_CODE_POINTS_MAX,
    mayBeEmpty: true,
  });
  checkCount(attachment.width, `${field}.width`);
  checkCount(attachment.height, `${field}.height`);
  checkText(attachment.mimeType, {
    field: `${field}.mimeType`,
    max: limits.NAME_CODE_POINTS_MAX,
    mayBeEmpty: true,
  });
  checkCount(attachment.sizeBytes, `${field}.sizeBytes`);
  checkCount(attachment.durationMs, `${field}.durationMs`);
  for (const [name, max] of ATTACHMENT_BYTES)
    if (attachment[name].length > max) throw tooLarge(`${field}.${name}`, max);
}
