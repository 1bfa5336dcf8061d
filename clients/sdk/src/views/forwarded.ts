import type { Content } from '../message-interface.ts';

/** Returns the content to forward, without the reply target or mentions. */
export function toForwardedContent({
  text,
  attachments,
  card,
  custom,
  fallback,
}: Content): Content {
  const entities = text?.entities?.filter(({ type }) => !type.startsWith('mention'));
  return {
    ...(text === undefined ? {} : { text: { body: text.body, ...(entities && { entities }) } }),
    ...(attachments === undefined ? {} : { attachments }),
    ...(card === undefined ? {} : { card }),
    ...(custom === undefined ? {} : { custom }),
    ...(fallback === undefined ? {} : { fallback }),
  };
}
