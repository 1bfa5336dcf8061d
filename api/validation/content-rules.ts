/** The field rules of message content. content.ts applies them, and checks the rules that involve several fields. */
import { FILE_NAME_CODE_POINTS_MAX } from '../../core/rules/file-name.ts';
import { CARD_TYPES } from '../../core/markup/card-types.ts';
import {
  POLL_QUESTION_MAX,
  POLL_OPTIONS_MAX,
  POLL_OPTION_MAX,
} from '../../core/portable/limits.ts';
import type { FieldRule, MessageRules } from './field-rule.ts';
import * as limits from './limits.ts';

type ContentType =
  | 'Content'
  | 'TextMessage'
  | 'Text'
  | 'Entity'
  | 'Attachment'
  | 'Thumbnail'
  | 'Custom'
  | 'Poll'
  | 'LinkCard'
  | 'Origin'
  | 'ButtonRow'
  | 'Button'
  | 'Reaction'
  | 'Pin'
  | 'Sealed';

export const REQUIRED: FieldRule = { required: true };
export const COUNT: FieldRule = { minimum: 0 };
export const PAGE_URL: FieldRule = {
  required: true,
  maxText: limits.URL_CODE_POINTS_MAX,
  // oxlint-disable-next-line no-control-regex -- the pattern excludes these characters on purpose
  pattern: /^[Hh][Tt][Tt][Pp][Ss]?:\/\/[^\s\x00-\x1f\x7f-\x9f]+$/,
  expected: 'an http or https URL',
};
const READ_ONLY: FieldRule = { readOnly: true };
const EXPIRY: FieldRule = { minimum: 0, maximum: limits.EXPIRE_AFTER_MS_MAX };
const NAME: FieldRule = { maxText: limits.NAME_CODE_POINTS_MAX };
const OPERATION: FieldRule = { enum: ['add', 'remove'] };

export const CODE_LANGUAGE: RegExp = /^[a-z0-9#+._-]{1,32}$/;

export const CONTENT_RULES: Readonly<Record<ContentType, MessageRules>> = {
  Content: { created: READ_ONLY, member: READ_ONLY, update: READ_ONLY, trim: READ_ONLY },
  TextMessage: {
    attachments: { maxItems: limits.ATTACHMENTS_MAX },
    buttons: { maxItems: 10 },
    fallback: { maxText: limits.FALLBACK_CODE_POINTS_MAX },
    replyTo: COUNT,
    threadRoot: COUNT,
    expireAfterMs: EXPIRY,
    forwardOf: { id: 'msg' },
    forwardUserId: { id: 'usr' },
  },
  Text: { body: { maxText: limits.BODY_CODE_POINTS_MAX } },
  Entity: {
    userGroupId: { id: 'ugr' },
    userIds: { id: 'usr', maxItems: limits.MENTIONS_MAX },
    language: { pattern: CODE_LANGUAGE, expected: 'a language name in lowercase' },
    type: {
      required: true,
      enum: [
        'bold',
        'italic',
        'strike',
        'code',
        'pre',
        'link',
        'channel',
        'mention',
        'mention_group',
        'mention_all',
        'mention_here',
        'quote',
        'bullet',
        'number',
        ...CARD_TYPES,
      ],
    },
  },
  Attachment: {
    mediaId: { required: true, id: 'med' },
    name: { maxText: FILE_NAME_CODE_POINTS_MAX },
    width: COUNT,
    height: COUNT,
    mimeType: NAME,
    sizeBytes: COUNT,
    durationMs: COUNT,
    preview: { maxBytes: limits.PREVIEW_BYTES_MAX },
    key: { maxBytes: 64 },
    digest: { maxBytes: 32 },
    waveform: { maxBytes: 100 },
  },
  Thumbnail: {
    mediaId: { required: true, id: 'med' },
    key: { maxBytes: 64 },
    digest: { maxBytes: 32 },
    mimeType: { required: true, enum: ['image/jpeg', 'image/png', 'image/webp'] },
    sizeBytes: { minimum: 0, maximum: limits.THUMBNAIL_BYTES_MAX },
    width: COUNT,
    height: COUNT,
  },
  Custom: {
    schema: {
      required: true,
      maxLength: 200,
      pattern: /^[a-z0-9-]+(\.[a-z0-9-]+)+\/[0-9A-Za-z.-]{1,32}$/,
      expected: 'a reverse domain name with a version',
    },
    data: { maxBytes: limits.CUSTOM_BYTES_MAX },
  },
  LinkCard: {
    url: PAGE_URL,
    title: { required: true, maxText: limits.LINK_TITLE_CODE_POINTS_MAX },
    description: { maxText: limits.DESCRIPTION_CODE_POINTS_MAX },
  },
  Poll: {
    question: { required: true, maxText: POLL_QUESTION_MAX },
    options: { required: true, maxItems: POLL_OPTIONS_MAX, maxText: POLL_OPTION_MAX },
  },
  Origin: { timeMs: { required: true, minimum: 1 }, sender: NAME },
  ButtonRow: { buttons: { required: true, maxItems: 5 } },
  Button: { id: { required: true, maxLength: 64 }, label: { required: true, maxText: 50 } },
  Reaction: {
    op: OPERATION,
    emoji: { required: true, maxText: limits.EMOJI_CODE_POINTS_MAX },
    target: REQUIRED,
  },
  Pin: { op: OPERATION, target: REQUIRED },
  Sealed: {
    kind: { enum: ['app', 'commit'] },
    scheme: { ...NAME, required: true },
    version: COUNT,
    mlsEpoch: COUNT,
    previous: COUNT,
    threadRoot: COUNT,
    expireAfterMs: EXPIRY,
    ciphertext: REQUIRED,
    mediaIds: { id: 'med', maxItems: limits.ENCRYPTED_MEDIA_MAX },
    mentionUserIds: { id: 'usr', maxItems: limits.MENTIONS_MAX },
  },
};
