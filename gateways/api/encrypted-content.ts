/**
 * Validation rules for end-to-end encrypted content. Only the format can be checked here. The log decides whether the
 * content is allowed in the target conversation.
 */
import { EMPTY } from '../../core/bytes.ts';
import { SEND_FLAG } from '../../core/command.ts';
import { parseId } from '../../core/ids.ts';
import { BODY_KIND } from '../../core/row.ts';
import type { ContentFacts } from './content-facts.ts';
import type { Content } from './contract.ts';
import * as limits from './limits.ts';
import { badField, checkCount, oneOf } from './field-errors.ts';
import { checkText } from './text-rules.ts';

export type Sealed = NonNullable<Content['sealed']>;

const KINDS = ['app', 'commit'] as const;
const SCHEME = 'parley.mls';
const FIELD = 'body.sealed';

export function checkEncryptedContent(sealed: Sealed): ContentFacts {
  const isCommit = oneOf(sealed.kind, KINDS, `${FIELD}.kind`) === 'commit';
  checkText(sealed.scheme, { field: `${FIELD}.scheme`, max: limits.NAME_CODE_POINTS_MAX });
  for (const name of ['version', 'mlsEpoch', 'previous', 'expireAfterMs'] as const)
    checkCount(sealed[name], `${FIELD}.${name}`);
  if (sealed.expireAfterMs > limits.EXPIRE_AFTER_MS_MAX)
    throw badField(`${FIELD}.expireAfterMs`, 'must not exceed 100 years');
  if (sealed.ciphertext.length === 0) throw badField(`${FIELD}.ciphertext`, 'must not be empty');
  if (isCommit) checkCommit(sealed);
  else if (sealed.welcome.length > 0 || sealed.previous > 0)
    throw badField(`${FIELD}.kind`, 'must be commit if welcome or previous is set');
  const { mediaIds } = sealed;
  if (mediaIds.length > limits.ENCRYPTED_MEDIA_MAX)
    throw badField(`${FIELD}.mediaIds`, `has more than ${limits.ENCRYPTED_MEDIA_MAX} items`);
  for (const [i, mediaId] of mediaIds.entries()) parseId('med', mediaId, `${FIELD}.mediaIds[${i}]`);
  return {
    bodyKind: BODY_KIND.sealed,
    flags: (sealed.countable ? SEND_FLAG.countable : 0) | (isCommit ? SEND_FLAG.mlsCommit : 0),
    target: sealed.mlsEpoch,
    mentions: EMPTY,
    expireAfterS: Math.ceil(sealed.expireAfterMs / 1000),
    ...(mediaIds.length > 0 ? { mediaIds } : {}),
  };
}

/** Commits are not messages, so they are not countable, do not expire and do not reference files. */
function checkCommit({ scheme, version, countable, expireAfterMs, mediaIds }: Sealed): void {
  if (scheme !== SCHEME || version !== 1)
    throw badField(`${FIELD}.scheme`, `must be ${SCHEME} version 1`);
  if (countable) throw badField(`${FIELD}.countable`, 'is not allowed in a commit');
  if (expireAfterMs > 0) throw badField(`${FIELD}.expireAfterMs`, 'is not allowed in a commit');
  if (mediaIds.length > 0) throw badField(`${FIELD}.mediaIds`, 'are not allowed in a commit');
}
