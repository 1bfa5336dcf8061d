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
