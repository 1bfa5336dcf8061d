/** Renders messages as the timeline does, but without scrolling, paging or read markers. */
import type { Conversation, MessageRow } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { type KeyboardEvent, type ReactNode, useCallback, useMemo, useRef } from 'react';
import { DuplicateNamesProvider } from '@parley/react/internal/names/duplicate-names.tsx';
import { useLongPress } from '@parley/react/internal/ui/use-long-press.ts';
import { getDayKey } from '@parley/react/internal/text/times.ts';
import { DayDivider, PlaintextDivider } from '@parley/react/internal/timeline/dividers.tsx';
import { buildItems } from '@parley/react/internal/timeline/items.ts';
import { MessageArticle, type RowActions } from '@parley/react/internal/timeline/message-row.tsx';
import { RowMenu, type RowMenuHandle } from '@parley/react/internal/timeline/row-menu.tsx';
import { openConversation } from '../navigation/route.ts';

interface ExcerptRowsProps {
  readonly conversation: Conversation;
  readonly rows: readonly MessageRow[];
  readonly edit: (key: string) => void;
  readonly reply: (key: string) => void;
}

export function ExcerptRows(props: ExcerptRowsProps): ReactNode {
  const { conversation, rows } = props;
  const { kind, pins, plaintextThrough = 0 } = useStore(conversation.info);
  const box = useRef<HTMLDivElement>(null);
  const menu = useRef<RowMenuHandle>(null);
  const actions = useMemo<RowActions>(
    () => ({
      conversationId: conversation.id,
      openMenu: (key, near) => menu.current?.open(key, near),
      jumpToQuoted: (sequence) => openConversation(conversation.id, sequence),
      react: (key, emoji, isOn) => void conversation.react(key, emoji, isOn),
      press: (sequence, buttonId) => conversation.bots.press(sequence, buttonId),
    }),
    [conversation],
  );
  const openMenu = useCallback((node: HTMLElement) => {
    const key = node.closest<HTMLElement>('[data-key]')?.dataset['key'];
    if (key !== undefined) menu.current?.open(key, node);
  }, []);
  useLongPress(box, '.bubble', openMenu);
  const onKeyDown = (e: KeyboardEvent): void => {
    if (e.key !== 'Enter' || !(e.target instanceof HTMLElement && e.target.matches('.row'))) return;
    e.preventDefault();
    openMenu(e.target);
  };
  const items = buildItems(rows, { unsent: 0, plaintextThrough, getDayKey, decided: new Map() });
  const isAllToday = rows.every(({ timeMs }) => getDayKey(timeMs) === getDayKey(Date.now()));
  return (
    <div className="timeline" ref={box}>
      <div className="column flat" onKeyDown={onKeyDown}>
        <DuplicateNamesProvider rows={rows}>
          {items.map((item) => {
            if (item.is === 'day' && !isAllToday)
              return <DayDivider key={item.key} timeMs={item.timeMs} />;
            if (item.is === 'plaintext') return <PlaintextDivider key={item.key} />;
            if (item.is !== 'row' || item.row.is !== 'message') return null;
            const { sequence = Infinity } = item.row;
            return (
              <MessageArticle
                key={item.key}
                row={item.row}
                run={item.run}
                actions={actions}
                isGroup={kind === 'group'}
                isPlaintext={sequence <= plaintextThrough}
                isPinned={pins.includes(sequence)}
                showsReceipts={false}
                setSize={-1}
                isActive
              />
            );
          })}
        </DuplicateNamesProvider>
      </div>
      <RowMenu {...props} ref={menu} markUnread={undefined} />
    </div>
  );
}
