/** Renders a message on one line, for the conversation list, reply quotes and the pinned messages bar. */
import type { Entity, Quote } from '@parley/sdk';
import { type ReactNode, useMemo } from 'react';
import { useName } from '../chat/use-title.ts';
import { toPreviewSegments } from '../markup/inline.ts';
import { describeFile } from '../media/file-kind.ts';
import { strings } from '../i18n/strings.ts';

interface InlineTextProps {
  readonly text: string;
  readonly entities?: readonly Entity[] | undefined;
}

export function InlineText({ text, entities }: InlineTextProps): ReactNode {
  const pieces = useMemo(
    () => toPreviewSegments({ body: text, entities: entities ?? [] }),
    [text, entities],
  );
  return pieces.map((piece, i) =>
    piece.mentions === undefined ? (
      piece.text
    ) : (
      <MentionName key={i} userId={piece.mentions} written={piece.text} />
    ),
  );
}

/** Reserves space for the line while the quote is loading. */
export function QuoteText({ quote }: { quote: Quote }): ReactNode {
  if (quote.deleted === true) return strings.messageDeleted;
  if (quote.file !== undefined) return describeFile(quote.file);
  return <InlineText text={quote.text ?? '\u00a0'} entities={quote.entities} />;
}

/** Shows the mentioned user's current name, regardless of their name when the message was written. */
export function MentionName({ userId, written }: { userId: string; written: string }): ReactNode {
  const name = useName(userId === 'all' ? undefined : userId);
  return <bdi>{name === '' ? written : `@${name}`}</bdi>;
}
