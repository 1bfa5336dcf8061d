/** Renders a message's text with formatting, links and mentions. Text is never converted to HTML. */
import type { Text } from '@parley/sdk';
import { Fragment, type ReactNode, useMemo } from 'react';
import { type Block, toBlocks, type Segment } from '../markup/blocks.ts';
import { useCopy } from '../status/toasts.tsx';
import { strings } from '../i18n/strings.ts';
import { MentionName } from './inline-text.tsx';

interface FormattedTextProps {
  readonly text: Text;
  /** If true, the row is focused and its links are reachable with Tab. */
  readonly isActive: boolean;
}

export function FormattedText({ text, isActive }: FormattedTextProps): ReactNode {
  const groups = useMemo(() => groupBlocks(toBlocks(text)), [text]);
  return groups.map((group, i) => (
    // The blocks are never reordered, so it is safe to use the index as the key.
    <BlockGroup key={i} group={group} isActive={isActive} />
  ));
}

type Blocks = readonly [Block, ...Block[]];

/** Groups the items of each list together. */
function groupBlocks(blocks: readonly Block[]): Blocks[] {
  const groups: [Block, ...Block[]][] = [];
  for (const block of blocks) {
    const last = groups.at(-1);
    const isItem = block.is === 'bullet' || block.is === 'number';
    if (isItem && last?.[0].is === block.is) last.push(block);
    else groups.push([block]);
  }
  return groups;
}

function BlockGroup({ group, isActive }: { group: Blocks; isActive: boolean }): ReactNode {
  const [first] = group;
  const inside = ({ pieces }: Block): ReactNode => <Pieces pieces={pieces} isActive={isActive} />;
  switch (first.is) {
    case 'text':
      return inside(first);
    case 'quote':
      return <blockquote>{inside(first)}</blockquote>;
    case 'pre':
      return <CodeBlock text={first.pieces[0]?.text ?? ''} isActive={isActive} />;
    case 'bullet':
      return (
        <ul>
          {group.map((item, i) => (
            <li key={i}>{inside(item)}</li>
          ))}
        </ul>
      );
    case 'number':
      return (
        <ol>
          {group.map((item, i) => (
            <li key={i} value={Number.parseInt(item.mark ?? '', 10) || i + 1}>
              {inside(item)}
            </li>
          ))}
        </ol>
      );
  }
}

function Pieces({
  pieces,
  isActive,
}: {
  pieces: readonly Segment[];
  isActive: boolean;
}): ReactNode {
  return pieces.map((piece, i) => (
    <Fragment key={i}>
      {piece.href === undefined ? (
        <StyledPiece piece={piece} />
      ) : (
        <a href={piece.href} target="_blank" rel="noopener noreferrer" tabIndex={isActive ? 0 : -1}>
          <StyledPiece piece={piece} />
        </a>
      )}
    </Fragment>
  ));
}

const TAGS = { bold: 'strong', italic: 'em', strike: 's', code: 'code' } as const;

function StyledPiece({ piece }: { piece: Segment }): ReactNode {
  let shown: ReactNode =
    piece.mentions === undefined ? (
      piece.text
    ) : (
      <span className="mention">
        <MentionName userId={piece.mentions} written={piece.text} />
      </span>
    );
  for (const style of piece.styles) {
    const Tag = TAGS[style as keyof typeof TAGS];
    shown = <Tag>{shown}</Tag>;
  }
  return shown;
}

function CodeBlock({ text, isActive }: { text: string; isActive: boolean }): ReactNode {
  const copy = useCopy();
  return (
    <div className="code" dir="ltr">
      <pre>
        <code>{text}</code>
      </pre>
      <button
        type="button"
        className="link-button"
        tabIndex={isActive ? 0 : -1}
        onClick={() => copy(text)}
      >
        {strings.copy}
      </button>
    </div>
  );
}
