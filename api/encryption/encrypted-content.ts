/**
 * Validation rules for end-to-end encrypted content. Only the format can be checked here. The log decides whether the
 * content is allowed in the target conversation.
 */
import { SEND_FLAG } from '../../core/commands/command.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { toBroadcastFlag, toMentionBytes, type ContentFacts } from '../validation/content-facts.ts';
import { CONTENT_RULES } from '../validation/content-rules.ts';
import type { Content } from '../methods/contract.ts';
import { checkFields } from '../validation/field-rule.ts';
import { badField } from '../validation/field-errors.ts';

export type Sealed = NonNullable<Content['sealed']>;

const SCHEME = 'parley.mls';
const FIELD = 'body.sealed';

export function checkEncryptedContent(sealed: Sealed): ContentFacts {
  checkFields(sealed, CONTENT_RULES.Sealed, FIELD);
  const isCommit = sealed.kind === 'commit';
  if (isCommit) checkCommit(sealed);
  else if (sealed.welcome.length > 0 || sealed.previous > 0)
    throw badField(`${FIELD}.kind`, 'must be commit if welcome or previous is set');
  if (listsMentions(sealed) && !sealed.countable)
    throw badField(`${FIELD}.countable`, 'must be true if mentionUserIds or mentionAll is set');
  const { mediaIds, threadRoot } = sealed;
  return {
    bodyKind: BODY_KIND.sealed,
    flags:
      (sealed.countable ? SEND_FLAG.countable : 0) |
      (sealed.mentionAll ? SEND_FLAG.mentionAll : 0) |
      (isCommit ? SEND_FLAG.mlsCommit : 0) |
      (threadRoot > 0 && !sealed.countable ? SEND_FLAG.silent : 0) |
      toBroadcastFlag(sealed, FIELD),
    threadRoot,
    target: sealed.mlsEpoch,
    mentions: toMentionBytes(new Set(sealed.mentionUserIds)),
    expireAfterS: Math.ceil(sealed.expireAfterMs / 1000),
    ...(mediaIds.length > 0 ? { mediaIds } : {}),
  };
}

/**
 * A row stores its mentions in its header. They must stay out of its body, because servers up to 0.7.0 cannot read a
 * body with unknown fields.
 */
export function omitListedMentions(content: Content): Content {
  const { sealed } = content;
  if (sealed === undefined || !listsMentions(sealed)) return content;
  return { ...content, sealed: { ...sealed, mentionUserIds: [], mentionAll: false } };
}

function listsMentions({ mentionUserIds, mentionAll }: Sealed): boolean {
  return mentionAll || mentionUserIds.length > 0;
}

/** Commits are not messages, so they are not countable, do not expire and do not reference files. */
function checkCommit(commit: Sealed): void {
  const { scheme, version, countable, expireAfterMs, mediaIds, threadRoot } = commit;
  if (scheme !== SCHEME || version !== 1)
    throw badField(`${FIELD}.scheme`, `must be ${SCHEME} version 1`);
  if (countable) throw badField(`${FIELD}.countable`, 'is not allowed in a commit');
  if (threadRoot > 0) throw badField(`${FIELD}.threadRoot`, 'is not allowed in a commit');
  if (expireAfterMs > 0) throw badField(`${FIELD}.expireAfterMs`, 'is not allowed in a commit');
  if (mediaIds.length > 0) throw badField(`${FIELD}.mediaIds`, 'are not allowed in a commit');
}
