/** Converts the `text`, `blocks` and `attachments` of a Slack payload to message text. */
import { decodeId } from '../../../core/ids.ts';
import {
  attachmentText,
  blocksText,
  objectsOf,
  stringOf,
} from '../../../core/markup/attachments.ts';
import { DialectWriter, type KnownNames } from '../../../core/markup/dialects.ts';
import type { EmojiNames } from '../../../core/markup/emoji-names.ts';
import {
  joinLines,
  splitText,
  TextWriter,
  type FormattedText,
  type TextEntity,
} from '../../../core/markup/text-writer.ts';
import { isBlank } from '../../../core/texts.ts';
import { BODY_CODE_POINTS_MAX } from '../../api/limits.ts';
import { SlackRefusal, type Payload } from './slack-payload.ts';

interface MessageText {
  readonly body: string;
  readonly entities: readonly (Omit<TextEntity, 'person'> & { readonly userId?: string })[];
}

const ATTACHMENTS_MAX = 100;
/** LIMIT: enough messages to hold 40,000 characters, the length at which Slack truncates text. */
const MESSAGES_MAX = 6;
const TRUNCATED = '\n… (truncated)';
/** Slack also accepts the fields of one attachment at the top level of the payload. */
const ATTACHMENT_FIELDS = ['pretext', 'title', 'fields', 'author_name', 'image_url', 'footer'];

/** Text that is too long for one message is split into several messages. */
export function messagesOf(payload: Payload, emoji: EmojiNames): readonly MessageText[] {
  const names: KnownNames = {
    emoji,
    personNamed: (key) => (decodeId('usr', key) === undefined ? undefined : ''),
    mentionsAll: true,
  };
  const attachments = objectsOf(payload['attachments']);
  if (attachments.length > ATTACHMENTS_MAX) throw new SlackRefusal('too_many_attachments');
  const { body, entities } = joinLines([
    mainText(payload, names),
    ...attachments.map((each) => attachmentText(each, names, 'mrkdwn', '\n')),
  ]);
  const text = { body: body.trimEnd(), entities };
  const fits = text.body.length <= BODY_CODE_POINTS_MAX;
  const max = BODY_CODE_POINTS_MAX - (fits ? 0 : TRUNCATED.length);
  const parts = splitText(text, max, MESSAGES_MAX);
  const isTruncated = parts.reduce((sum, part) => sum + part.body.length, 0) < text.body.length;
  const visible = parts.filter((part) => !isBlank(part.body));
  if (visible.length === 0) throw new SlackRefusal('no_text');
  return visible.map((part, i) => ({
    body: part.body + (isTruncated && i === visible.length - 1 ? TRUNCATED : ''),
    entities: part.entities.map(({ person, ...entity }) =>
      person === undefined ? entity : { ...entity, userId: person },
    ),
  }));
}

function mainText(payload: Payload, names: KnownNames): FormattedText {
  // When blocks are present, Slack uses `text` only for notifications.
  const blocks = blocksText(payload, names);
  if (blocks.body !== '') return blocks;
  const text = stringOf(payload['text']);
  const isAttachment =
    payload['attachments'] === undefined &&
    (text === '' || ATTACHMENT_FIELDS.some((name) => stringOf(payload[name]) !== ''));
  if (isAttachment) return attachmentText(payload, names, 'mrkdwn', '\n');
  const out = new TextWriter();
  const writer = new DialectWriter(out, names);
  if (payload['mrkdwn'] === false) writer.title(text);
  else writer.mrkdwn(text);
  return out.result();
}
