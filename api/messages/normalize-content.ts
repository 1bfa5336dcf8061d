/** Converts Windows and classic Mac line endings to line feeds, and adjusts entity offsets to match. */
import { normalizeFileName } from '../../core/rules/file-name.ts';
import { remapRanges, normalizeLineEnds } from '../../core/portable/text/text-cleanup.ts';
import type { Content } from '../methods/contract.ts';

type TextMessage = NonNullable<Content['message']>;

/** Returns the same object if nothing changes, which is almost always the case. */
export function normalizeContent(content: Content): Content {
  const { message, edit } = content;
  if (message !== undefined) {
    const kept = normalizeMessage(message);
    return kept === message ? content : { ...content, message: kept };
  }
  if (edit?.message === undefined) return content;
  const kept = normalizeMessage(edit.message);
  if (kept === edit.message && !edit.ifUnedited) return content;
  // The condition becomes a flag of the command, and is not stored in the row.
  return { ...content, edit: { ...edit, message: kept, ifUnedited: false } };
}

function normalizeMessage(message: TextMessage): TextMessage {
  const { text, fallback, attachments } = message;
  const body = normalizeLineEnds(text?.body ?? '');
  const keptFallback = normalizeLineEnds(fallback);
  const names = attachments.map(({ name }) => normalizeFileName(name));
  // Imported messages are not new, so mark them as silent.
  const silent = message.silent || message.origin !== undefined;
  const isAsItWas =
    silent === message.silent &&
    body === (text?.body ?? '') &&
    keptFallback === fallback &&
    names.every((name, i) => name === attachments[i]?.name);
  if (isAsItWas) return message;
  return {
    ...message,
    silent,
    ...(text === undefined ? {} : { text: { body, entities: normalizeEntities(text) } }),
    fallback: keptFallback,
    attachments: attachments.map((attachment, i) => ({ ...attachment, name: names[i] ?? '' })),
  };
}

function normalizeEntities({ body, entities }: NonNullable<TextMessage['text']>): typeof entities {
  return entities.length === 0 ? entities : remapRanges(body, entities);
}
