/** Test helper: a message index that reports a match for every word in every message, so that searches read all messages. */
import { ID_BYTES } from '../../core/ids.ts';
import type { SearchPort } from '../../api/routines/ports.ts';

const ROWS_MAX = 64;

export const MATCH_ALL_INDEX: SearchPort = {
  findParts: ({ conversations }) =>
    Promise.resolve({
      parts: Array.from({ length: conversations.length / ID_BYTES }, (_, i) => ({
        conversation: conversations.slice(i * ID_BYTES, (i + 1) * ID_BYTES),
        first: 1,
        last: ROWS_MAX,
        lastTimeMs: Number.MAX_SAFE_INTEGER,
      })),
    }),
};
