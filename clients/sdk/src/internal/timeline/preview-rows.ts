/** Turns the messages that are being streamed into rows. A preview has the key of the message that will replace it. */
import type { MessagePreview, MessageRow, Row } from '../../message-interface.ts';
import { formatPreview } from '../../streaming/format-preview.ts';

const cache = new WeakMap<MessagePreview, MessageRow>();

/** Skips a preview whose key already has a row. */
export function appendPreviews(
  rows: readonly Row[],
  previews: readonly MessagePreview[],
  me: string,
): Row[] {
  const all = [...rows];
  for (const preview of previews) {
    if (all.some(({ key }) => key === preview.key)) continue;
    const row = cache.get(preview) ?? buildRow(preview, me);
    cache.set(preview, row);
    all.push(row);
  }
  return all;
}

function buildRow(
  { markdown, quote, ...preview }: MessagePreview,
  me: string,
): MessageRow & { isPreview: true } {
  return {
    ...preview,
    ...(quote && { quote }),
    is: 'message',
    isPreview: true,
    timeMs: Date.now(),
    mine: preview.sender === me,
    content: { text: formatPreview(markdown) },
    deleted: false,
    edited: false,
    reactions: [],
  };
}
