/** Renders a message's text with formatting, links and mentions. Text is never converted to HTML. */
import type { Text } from '@parley/sdk';
import { useMe } from '@parley/sdk/react';
import { Fragment, memo, type ReactNode, useMemo, useState } from 'react';
import { createPortal } from 'react-dom';
import { Icon } from '../ui/icons.tsx';
import { useLayout } from '../ui/layout.ts';
import { lazyModule } from '../ui/lazy-module.ts';
import { lazyScreen } from '../ui/lazy-screen.tsx';
import { useHost, useRoot } from '../ui/host.ts';
import { getTextDirection, useHasFeature } from '@parley/sdk/internal';
import { EmojiText } from '../emoji/lazy-emoji.tsx';
import { type Block, isListItem, type Segment, toBlocks } from '@parley/sdk/markup';
import { ProfileButton } from '../people/profile-button.tsx';
import { useCopy } from '../ui/toasts.tsx';
import { strings } from '../i18n/strings.ts';
import { MentionName } from './inline-text.tsx';
import { TextLink } from './text-link.tsx';
import { useShortLinks } from './use-short-links.ts';

const UserGroupSheet = lazyScreen(
  async () => (await import('./user-group-sheet.tsx')).UserGroupSheet,
);

interface FormattedTextProps {
  readonly text: Text;
  /** If true, the row is focused and its links are reachable with Tab. */
  readonly isActive: boolean;
}

const useParagraphs = lazyModule(() => import('./paragraphs.ts'));

/** The enclosing element must have the direction that `getTextDirection` returns for the text. */
export const FormattedText = memo(function FormattedText({
  text,
  isActive,
}: FormattedTextProps): ReactNode {
  const findShortLinks = useShortLinks(text.body);
  const direction = getTextDirection(text.body);
  const paragraphs = useParagraphs(direction !== 'auto');
  const cards = useMemo(() => {
    const blocks = toBlocks({ ...text, findShortLinks });
    return groupAdjacent<Block & { direction?: string }>(
      paragraphs?.splitByDirection(blocks, direction) ?? blocks,
      (first, next) => first.card === next.card,
    );
  }, [text, findShortLinks, paragraphs, direction]);
  // The blocks are never reordered, so it is safe to use the index as the key.
  return cards.map((blocks, i) => (
    <Card key={i} color={blocks[0].card?.type.slice('card_'.length)}>
      {groupAdjacent(blocks, (first, next) => first.direction === next.direction).map((run, at) => {
        const list = <BlockList key={at} blocks={run} isActive={isActive} />;
        const { direction: own = direction } = run[0];
        return own === direction ? (
          list
        ) : (
          <div key={at} dir={own}>
            {list}
          </div>
        );
      })}
    </Card>
  ));
});

const CARD_ICONS = { red: 'close', yellow: 'info', green: 'check' } as const;

/** The colors that carry a meaning also have an icon. Without a color, the content is not in a card. */
function Card({ color, children }: { color: string | undefined; children: ReactNode }): ReactNode {
  if (color === undefined) return children;
  const status = Object.hasOwn(CARD_ICONS, color) && (color as keyof typeof CARD_ICONS);
  return (
    <div className="bot-card" data-color={color}>
      {status && (
        <span role="img" aria-label={strings.cardStatus[status]}>
          <Icon name={CARD_ICONS[status]} size={16} />
        </span>
      )}
      <div>{children}</div>
    </div>
  );
}

type Blocks = readonly [Block, ...Block[]];

/** Adds each item to the previous group if it belongs with that group's first item. */
function groupAdjacent<T>(
  items: readonly T[],
  belongs: (first: T, next: T) => boolean,
): [T, ...T[]][] {
  const groups: [T, ...T[]][] = [];
  for (const item of items) {
    const last = groups.at(-1);
    if (last !== undefined && belongs(last[0], item)) last.push(item);
    else groups.push([item]);
  }
  return groups;
}

function isNestedIn({ level: outer = 0 }: Block, { level = 0 }: Block): boolean {
  return level > outer;
}

function isSameList(first: Block, next: Block): boolean {
  return isListItem(first) && isListItem(next) && (first.is === next.is || isNestedIn(first, next));
}

function BlockList(props: { blocks: readonly Block[]; isActive: boolean }): ReactNode {
  return groupAdjacent(props.blocks, isSameList).map((group, i) => (
    <BlockGroup key={i} group={group} isActive={props.isActive} />
  ));
}

function BlockGroup({ group, isActive }: { group: Blocks; isActive: boolean }): ReactNode {
  const [first] = group;
  const inside = ({ pieces }: Block): ReactNode => <Pieces pieces={pieces} isActive={isActive} />;
  switch (first.is) {
    case 'text':
      return inside(first);
    case 'heading':
      // Every level is directly below the conversation's own heading in the page's outline.
      return <h2 data-level={first.level}>{inside(first)}</h2>;
    case 'table':
      return <Table table={first} isActive={isActive} />;
    case 'quote':
      return <blockquote>{inside(first)}</blockquote>;
    case 'pre':
      return (
        <CodeBlock
          text={first.pieces[0]?.text ?? ''}
          language={first.language ?? ''}
          share={first.share ?? 0}
          isActive={isActive}
        />
      );
    case 'bullet':
    case 'number': {
      const List = first.is === 'bullet' ? 'ul' : 'ol';
      return (
        <List>
          {groupAdjacent(group, isNestedIn).map(([item, ...nested], i) => (
            <li key={i} value={item.mark?.match(/\d+/)?.[0]}>
              {inside(item)}
              <BlockList blocks={nested} isActive={isActive} />
            </li>
          ))}
        </List>
      );
    }
  }
}

function Table({ table, isActive }: { table: Block; isActive: boolean }): ReactNode {
  const [head, ...body] = (table.rows ?? []).map((cells, row) => (
    <tr key={row}>
      {cells.map((pieces, column) => {
        const Cell = row === 0 && pieces.length > 0 ? 'th' : 'td';
        return (
          <Cell key={column} style={{ textAlign: table.align?.[column] }}>
            <Pieces pieces={pieces} isActive={isActive} />
          </Cell>
        );
      })}
    </tr>
  ));
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- the arrow keys scroll a wide table
    <div className="text-table" tabIndex={0}>
      <table>
        <thead>{head}</thead>
        <tbody>{body}</tbody>
      </table>
    </div>
  );
}

function Pieces({
  pieces,
  isActive,
}: {
  pieces: readonly Segment[];
  isActive: boolean;
}): ReactNode {
  const { openConversation } = useHost();
  // `dir` isolates a link from its sentence, so the pieces of one link must share an element to stay in order.
  const groups = groupAdjacent(
    pieces,
    ({ href, channel }, next) =>
      href !== undefined && href === next.href && (channel ?? next.channel) === undefined,
  );
  return groups.map(([piece, ...rest], i) => (
    <Fragment key={i}>
      {piece.channel !== undefined && openConversation ? (
        <button
          type="button"
          className="mention"
          dir="auto"
          tabIndex={isActive ? 0 : -1}
          onClick={() => openConversation(piece.channel ?? '')}
        >
          {piece.text}
        </button>
      ) : piece.href === undefined ? (
        <StyledPiece piece={piece} isActive={isActive} />
      ) : (
        <TextLink href={piece.href} dir="auto" tabIndex={isActive ? 0 : -1}>
          {[piece, ...rest].map((each, at) => (
            <StyledPiece key={at} piece={each} isActive={isActive} />
          ))}
        </TextLink>
      )}
    </Fragment>
  ));
}

const TAGS = { bold: 'strong', italic: 'em', strike: 's', code: 'code' } as const;

interface PieceProps {
  readonly piece: Segment;
  readonly isActive: boolean;
}

function StyledPiece({ piece, isActive }: PieceProps): ReactNode {
  let shown: ReactNode = piece.text;
  if (piece.userGroup !== undefined) shown = <GroupMention piece={piece} isActive={isActive} />;
  else if (piece.mentions !== undefined) shown = <Mention piece={piece} isActive={isActive} />;
  else if (!piece.isLiteral && piece.href === undefined && !piece.styles.includes('code'))
    shown = <EmojiText text={piece.text} />;
  for (const style of piece.styles) {
    const Tag = TAGS[style as keyof typeof TAGS];
    shown = <Tag dir={Tag === 'code' ? 'auto' : undefined}>{shown}</Tag>;
  }
  return shown;
}

/** A mention of a user group lists its members. */
function GroupMention({ piece, isActive }: PieceProps): ReactNode {
  const me = useMe();
  const root = useRoot();
  const canList = useHasFeature()('userGroups') && me.kind !== 'guest' && piece.href === undefined;
  const [isOpen, setOpen] = useState(false);
  const { userGroupId = '', userIds = [] } = piece.userGroup ?? {};
  const props = {
    className: 'mention',
    'data-me': userIds.includes(me.userId),
    children: <bdi>{piece.text}</bdi>,
  };
  if (!canList) return <span {...props} />;
  return (
    <>
      <button {...props} type="button" tabIndex={isActive ? 0 : -1} onClick={() => setOpen(true)} />
      {isOpen &&
        createPortal(
          <UserGroupSheet
            userGroupId={userGroupId}
            written={piece.text}
            close={() => setOpen(false)}
          />,
          root,
        )}
    </>
  );
}

/** A mention of a user opens that user's profile card. */
function Mention({ piece, isActive }: PieceProps): ReactNode {
  const me = useMe();
  const userId = piece.mentions ?? 'all';
  const props = {
    className: 'mention',
    'data-me': userId === 'all' || userId === me.userId,
    children: <MentionName userId={userId} written={piece.text} />,
  };
  if (userId === 'all' || piece.href !== undefined) return <span {...props} />;
  return <ProfileButton {...props} userId={userId} tabIndex={isActive ? 0 : -1} />;
}

const useHighlighter = lazyModule(() => import('./highlight.tsx'));

interface CodeBlockProps {
  readonly text: string;
  readonly language: string;
  readonly share: number;
  readonly isActive: boolean;
}

function CodeBlock({ text, language, share, isActive }: CodeBlockProps): ReactNode {
  const highlighter = useHighlighter(language !== '');
  const code = useMemo(
    () => highlighter?.highlightCode({ text, language, share }) ?? text,
    [highlighter, text, language, share],
  );
  const copy = useCopy();
  return (
    <div className="code" dir="ltr">
      {/* The arrow keys scroll long lines, which wrap in the messenger layout. */}
      <pre tabIndex={useLayout() === 'workspace' ? 0 : undefined}>
        <code>{code}</code>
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
