/** Renders a message's text with its formatting, links and mentions. */
import type { Text as MessageText } from '@parley/sdk';
import { type DirectedBlock, type Segment, splitByDirection, toBlocks } from '@parley/sdk/markup';
import { useClient, usePerson } from '@parley/sdk/react';
import { findShortLinks } from '@parley/sdk/short-links';
import { createContext, useContext, useMemo } from 'react';
import { Platform, StyleSheet, Text, type TextStyle, View } from 'react-native';
import { getName } from '../account/avatar.tsx';
import { canReorder } from '@parley/sdk/portable/i18n/catalog';
import { getTextDirection } from '@parley/sdk/portable/text/text-direction';
import { language } from '../i18n/strings.ts';
import { useRoutes } from '../routes.ts';
import { Label } from '../ui/controls.tsx';
import { isMirrored, TEXT_END, TEXT_START } from '../ui/direction.ts';
import { useColors } from '../ui/theme.ts';
import { LinkContext } from './links.tsx';
import { Table } from './table.tsx';

interface Flow {
  /** Keeps a link, code or a mention from reordering the sentence around it. */
  readonly isolate: (text: string, starts?: boolean, ends?: boolean) => string;
  /** A link takes the touch from the bubble. */
  readonly onLongPress: () => void;
}

const FlowContext = createContext<Flow>({
  isolate: String,
  onLongPress: () => undefined,
});
const MONOSPACE = { fontFamily: Platform.OS === 'ios' ? 'Menlo' : 'monospace', fontSize: 14 };
const STYLES: Record<string, TextStyle> = {
  bold: { fontWeight: '700' },
  italic: { fontStyle: 'italic' },
  strike: { textDecorationLine: 'line-through' },
  code: MONOSPACE,
};
const CARD_COLORS: Record<string, string> = {
  card_red: '#e5484d',
  card_yellow: '#d99a00',
  card_green: '#23a55a',
};

export function FormattedText({
  text,
  onLongPress,
}: {
  text: MessageText;
  onLongPress: () => void;
}) {
  const { accent } = useColors();
  const blocks = useMemo(
    () => splitByDirection(toBlocks({ ...text, findShortLinks }), getTextDirection(text.body)),
    [text],
  );
  const isMixed = canReorder(text.body, language);
  const flow: Flow = {
    isolate: (part, starts = true, ends = true) =>
      (isMixed && starts ? '\u2068' : '') + part + (isMixed && ends ? '\u2069' : ''),
    onLongPress,
  };
  return (
    <FlowContext value={flow}>
      <View style={{ flexShrink: 1 }}>
        {blocks.map((block, i) => (
          <View
            key={i}
            style={
              block.card && [styles.quote, { borderColor: CARD_COLORS[block.card.type] ?? accent }]
            }
          >
            <BlockView block={block} />
          </View>
        ))}
      </View>
    </FlowContext>
  );
}

function BlockView({ block }: { block: DirectedBlock }) {
  const { is, pieces, direction, mark, level = 0, rows = [] } = block;
  const { inset, muted } = useColors();
  if (is === 'text') return <Paragraph direction={direction} pieces={pieces} />;
  if (is === 'heading') return <Paragraph direction={direction} pieces={pieces} isHeading />;
  if (is === 'pre')
    return (
      <Label style={[styles.code, styles.leftToRight, { backgroundColor: inset }]}>
        {pieces[0]?.text}
      </Label>
    );
  if (is === 'quote')
    return (
      <View style={[styles.quote, { marginVertical: 2, borderColor: muted }]}>
        <Paragraph direction={direction} pieces={pieces} />
      </View>
    );
  if (is === 'table')
    return (
      <Table
        rows={rows}
        renderCell={(cell, isHeading) => (
          <Paragraph direction={direction} pieces={cell} isHeading={isHeading} />
        )}
      />
    );
  const flexDirection = (direction === 'rtl') === isMirrored ? 'row' : 'row-reverse';
  return (
    <View style={{ flexDirection, gap: 6 }}>
      <View style={{ width: Math.min(level, 12) * 6 }} />
      <Label>{is === 'bullet' ? '•' : mark}</Label>
      <Paragraph direction={direction} pieces={pieces} />
    </View>
  );
}

const DIRECTION_MARKS = { rtl: '\u200f', ltr: '\u200e', auto: '' };

function Paragraph({
  pieces,
  direction,
  isHeading,
}: Pick<DirectedBlock, 'pieces' | 'direction'> & { isHeading?: boolean }) {
  // Android has no `writingDirection`, and takes each line's direction from its first strong character.
  const mark = DIRECTION_MARKS[direction];
  const groups: Segment[][] = [];
  for (const piece of pieces) {
    const marked = { ...piece, text: piece.text.replaceAll('\n', `\n${mark}`) };
    const last = groups.at(-1);
    if (piece.href !== undefined && piece.href === last?.[0]?.href) last.push(marked);
    else groups.push([marked]);
  }
  return (
    <Label
      style={[
        { flexShrink: 1 },
        isHeading && STYLES['bold'],
        direction === 'rtl' ? styles.rightToLeft : styles.leftToRight,
      ]}
    >
      {mark}
      {groups.map((group, i) => (
        <Span key={i} pieces={group} />
      ))}
    </Label>
  );
}

/** Renders the pieces of one link, or one other piece. */
function Span({ pieces }: { pieces: readonly Segment[] }) {
  const { accent, inset } = useColors();
  const { isolate, onLongPress } = useContext(FlowContext);
  const openLink = useContext(LinkContext);
  const navigation = useRoutes();
  const client = useClient();
  const { href, mentions, channel, styles: kinds = [] } = pieces[0] ?? {};
  const userId = mentions === 'all' || href !== undefined ? undefined : mentions;
  const user = usePerson(userId);
  const isMarked = (href ?? mentions ?? channel) !== undefined;
  const isIsolated = isMarked || kinds.includes('code');
  const open = (): void => {
    if (href !== undefined) openLink(href, pieces.map(({ text }) => text).join(''));
    else if (userId !== undefined) navigation.push('person', { userId });
    else if (channel !== undefined) {
      const isMember = client.conversation(channel).info.get().role !== undefined;
      navigation.push(isMember ? 'chat' : 'channelPreview', { conversationId: channel });
    }
  };
  return (
    <Text
      style={isMarked && [{ color: accent }, href === undefined ? styles.mention : styles.link]}
      {...((href ?? userId ?? channel) !== undefined && {
        role: 'link',
        onPress: open,
        onLongPress,
      })}
    >
      {pieces.map(({ text, styles: names }, i) => (
        <Text
          key={i}
          style={[
            names.map((name) => STYLES[name]),
            names.includes('code') && { backgroundColor: inset },
          ]}
        >
          {isolate(
            user ? `@${getName(user)}` : text,
            isIsolated && i === 0,
            isIsolated && i === pieces.length - 1,
          )}
        </Text>
      ))}
    </Text>
  );
}

const styles = StyleSheet.create({
  code: { ...MONOSPACE, marginVertical: 4, padding: 8, borderRadius: 8, writingDirection: 'ltr' },
  quote: { paddingStart: 8, borderStartWidth: 3 },
  link: { textDecorationLine: 'underline' },
  mention: { fontWeight: '600' },
  rightToLeft: { writingDirection: 'rtl', textAlign: isMirrored ? TEXT_START : TEXT_END },
  leftToRight: { textAlign: isMirrored ? TEXT_END : TEXT_START },
});
