/** The most common actions for the message under the pointer or, in the workspace layout, the focused message. */
import type { Conversation, MessageRow } from '@parley/sdk';
import { type MouseEvent, type ReactNode, useLayoutEffect, useRef } from 'react';
import { Icon, type IconName } from '../ui/icons.tsx';
import { useLayout } from '../ui/layout.ts';
import type { MenuAnchor } from '../ui/menu.ts';
import { useHasFeature } from '@parley/sdk/internal';
import { useIsReadOnly } from '../names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { MessageSlot } from '../user-data/slots.tsx';
import { hasReacted, useQuickReactions } from './reactions.tsx';
import type { Action } from './row-actions.ts';
import './hover-bar.css';

export interface HoverBarActions {
  readonly conversation: Conversation;
  readonly listActions: (row: MessageRow) => readonly Action[];
  readonly pickEmoji: (key: string) => void;
  readonly openMenu: (key: string, near: MenuAnchor) => void;
}

interface HoverBarProps extends HoverBarActions {
  readonly row: MessageRow;
  readonly bubble: HTMLElement;
  /** If true, Tab reaches the buttons. */
  readonly hasFocus: boolean;
}

/** The menu actions that also have a button in the bar. */
const BAR_ACTIONS: ReadonlySet<string> = new Set(['reply', 'thread']);

export function HoverBar({ row, bubble, hasFocus, ...props }: HoverBarProps): ReactNode {
  const bar = useRef<HTMLDivElement>(null);
  const isReadOnly = useIsReadOnly();
  const canReact =
    useHasFeature()('reactions', props.conversation.info.get()) &&
    !isReadOnly &&
    row.sequence !== undefined;
  const isWorkspace = useLayout() === 'workspace';
  const quickReactions = useQuickReactions();
  const tabIndex = hasFocus ? 0 : -1;
  const actions = props.listActions(row).filter(({ does }) => BAR_ACTIONS.has(does));
  // The bar covers nothing when it is beside the bubble. It moves above the bubble only if it does not fit there.
  useLayoutEffect(() => {
    if (isWorkspace) return;
    const rowWidth = bubble.parentElement?.offsetWidth ?? 0;
    const space = Math.max(bubble.offsetLeft, rowWidth - bubble.offsetLeft - bubble.offsetWidth);
    bar.current?.toggleAttribute('data-above', space < bar.current.offsetWidth);
  });
  const openMenu = (e: MouseEvent): void => {
    e.preventDefault();
    props.openMenu(row.key, e.currentTarget);
  };
  return (
    <div
      ref={bar}
      className="hover-bar"
      // The bar disappears when the pointer leaves, so it must not take the focus.
      onMouseDown={(e) => e.preventDefault()}
      // A picker or menu returns the focus to the row, because the bar may be gone by then.
      onClickCapture={() => hasFocus && bubble.parentElement?.focus({ preventScroll: true })}
      onContextMenu={openMenu}
    >
      {canReact &&
        quickReactions
          .slice(0, 3)
          .map((emoji) => (
            <button
              type="button"
              key={emoji}
              tabIndex={tabIndex}
              data-emoji={emoji}
              aria-label={strings.reactWith(emoji)}
              aria-pressed={hasReacted(row, emoji)}
              onClick={() => props.conversation.react(row.key, emoji, !hasReacted(row, emoji))}
            />
          ))}
      {canReact && (
        <BarButton
          tabIndex={tabIndex}
          icon="smile"
          label={strings.addReaction}
          run={() => props.pickEmoji(row.key)}
        />
      )}
      {actions.slice(isWorkspace ? -1 : 0).map((action) => (
        <BarButton key={action.does} {...action} tabIndex={tabIndex} />
      ))}
      {isWorkspace && (
        <MessageSlot
          name="SaveButton"
          conversationId={props.conversation.id}
          sequence={row.sequence}
          tabIndex={tabIndex}
        />
      )}
      <BarButton
        tabIndex={tabIndex}
        icon="more"
        label={strings.moreMessageActions}
        run={openMenu}
      />
    </div>
  );
}

interface BarButtonProps {
  readonly icon: IconName;
  readonly label: string;
  readonly tabIndex: number;
  readonly run: (e: MouseEvent) => void;
}

function BarButton({ icon, label, tabIndex, run }: BarButtonProps): ReactNode {
  return (
    <button type="button" tabIndex={tabIndex} title={label} aria-label={label} onClick={run}>
      <Icon name={icon} size={18} />
    </button>
  );
}
