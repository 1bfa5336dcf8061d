/**
 * Browsers take quadratic time or more to lay out one very long grapheme cluster, such as thousands of accents or skin
 * tones. These functions divide such clusters for display.
 */

/** No language needs more than 30 combining characters in a row (UAX #15, section 13). */
const LONG_RUN = /(?:\u200d\p{ExtPict}|[\p{M}\p{Gr_Ext}\p{EMod}\p{DI}\u0e33\u0eb3]){30}/gu;
/** Text shaping skips a zero-width space, so the separator is a hair space. */
const SEPARATOR = '\u200a';

interface TextRange {
  readonly offset?: number;
  readonly length?: number;
}

export function divideClusters(text: string): string {
  return text.replace(LONG_RUN, `$&${SEPARATOR}`);
}

/** Also moves the entities, which can begin and end inside a cluster. */
export function divideFormattedClusters<T extends TextRange>(text: {
  readonly body: string;
  readonly entities?: readonly T[];
}): { readonly body: string; readonly entities: readonly T[] } {
  const { entities = [] } = text;
  const body = divideClusters(text.body);
  if (body === text.body) return { body, entities };
  const ends = new Set(
    Array.from(text.body.matchAll(LONG_RUN), (run) => run.index + run[0].length),
  );
  let added = 0;
  const moved = Array.from(
    { length: text.body.length },
    (_, at) => at + (ends.has(at) ? ++added : added),
  );
  return {
    body,
    entities: entities.map((entity) => {
      const { offset = 0, length = 0 } = entity;
      const from = moved[offset] ?? body.length;
      return { ...entity, offset: from, length: (moved[offset + length] ?? body.length) - from };
    }),
  };
}
