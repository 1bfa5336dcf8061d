/**
 * Normalizes a message's line endings the same way the server does, because users paste text from Windows and classic
 * Mac OS. This happens before the message is stored locally, so that the displayed text matches what is sent.
 */
import type { Content } from '../message-interface.ts';
import { remapRanges, normalizeLineEnds } from '../../../../core/portable/text/text-cleanup.ts';

export function normalizeContent(content: Content): Content {
  const { text, fallback } = content;
  const body = text?.body ?? '';
  const keptBody = normalizeLineEnds(body);
  const kept =
    fallback === undefined ? content : { ...content, fallback: normalizeLineEnds(fallback) };
  if (text === undefined || keptBody === body) return kept;
  // Fields with a value of 0 may be omitted.
  const entities = text.entities?.map((each) => ({ offset: 0, length: 0, ...each }));
  const moved = entities === undefined ? {} : { entities: remapRanges(body, entities) };
  return { ...kept, text: { ...text, body: keptBody, ...moved } };
}

/** A server that lists any of these features also accepts the fields that `omitUnsupported` removes. */
const WORKSPACE_FEATURES = ['threads', 'channels', 'activity', 'userData', 'customEmoji'];

const isGroupMention = ({ type }: { readonly type: string }): boolean => type === 'mention_group';

/** Removes optional fields that would make an older server reject the whole message. */
export function omitUnsupported(
  content: Content,
  features: ReadonlySet<string> | undefined,
): Content {
  const { text } = content;
  if (features?.has('userGroups') === false && text?.entities?.some(isGroupMention) === true) {
    const entities = text.entities.filter((entity) => !isGroupMention(entity));
    return omitUnsupported({ ...content, text: { ...text, entities } }, features);
  }
  if (features === undefined || WORKSPACE_FEATURES.some((name) => features.has(name)))
    return content;
  const { forwardUserId: _author, ...rest } = content;
  if (rest.text?.entities === undefined) return rest;
  const entities = rest.text.entities
    .filter(({ type }) => type !== 'mention_here' && type !== 'channel')
    .map(({ language: _language, ...entity }) => entity);
  return { ...rest, text: { ...rest.text, entities } };
}
