/** Validates a message's references: files, links and link previews. */
import { isScriptUrl } from '../../core/portable/messages/script-url.ts';
import { CONTENT_RULES } from '../validation/content-rules.ts';
import type { Content } from '../methods/contract.ts';
import { checkFields } from '../validation/field-rule.ts';
import * as limits from '../validation/limits.ts';
import { badField } from '../validation/field-errors.ts';
import { checkText } from '../validation/text-rules.ts';

type TextMessage = NonNullable<Content['message']>;

export function checkLink(url: string, field: string): void {
  checkText(url, { field, max: limits.URL_CODE_POINTS_MAX });
  if (isScriptUrl(url)) throw badField(field, 'is not a link to a web page');
}

export function checkLinkPreview(card: NonNullable<TextMessage['card']>, field: string): void {
  checkFields(card, CONTENT_RULES.LinkCard, field);
  if (card.picture === undefined) return;
  checkFields(card.picture, CONTENT_RULES.Attachment, `${field}.picture`);
  if (card.picture.thumbnail !== undefined)
    throw badField(`${field}.picture.thumbnail`, 'is only allowed for attachments');
}

export function checkAttachment(file: TextMessage['attachments'][number], field: string): void {
  checkFields(file, CONTENT_RULES.Attachment, field);
  const { key, thumbnail } = file;
  if (thumbnail === undefined) return;
  checkFields(thumbnail, CONTENT_RULES.Thumbnail, `${field}.thumbnail`);
  if (thumbnail.key.length > 0 !== key.length > 0)
    throw badField(`${field}.thumbnail.key`, 'must be set exactly when the attachment has a key');
}
