/** Adds the hover bar, reaction tooltips and swipe to reply to a timeline. All rows share one set of listeners. */
import type { MessageRow, Row } from '@parley/sdk';
import { type ReactNode, type RefObject, useEffect, useState } from 'react';
import { createPortal } from 'react-dom';
import { useLayout } from '../ui/layout.ts';
import { HoverBar, type HoverBarActions } from './hover-bar.tsx';
import { ReactionTooltip } from './reaction-tooltip.tsx';
import { watchSwipes } from './swipe.ts';
import { useEffectEvent } from '../ui/use-effect-event.ts';

interface RowShortcutsProps extends HoverBarActions {
  /** The message menu, whose parent element contains the rows. */
  readonly menu: RefObject<HTMLElement | null>;
  readonly rows: readonly Row[];
}

export function RowShortcuts({ menu, rows, ...actions }: RowShortcutsProps): ReactNode {
  const [bubble, setBubble] = useState<HTMLElement | null>();
  const focused = useFocusedBubble(menu);
  const [chip, setChip] = useState<HTMLElement | null>();
  const findRow = (node: Element | null | undefined): MessageRow | undefined => {
    const key = node?.closest<HTMLElement>('[data-key]')?.dataset['key'];
    return rows.find((row): row is MessageRow => row.is === 'message' && row.key === key);
  };
  const findReply = useEffectEvent((node: Element) => {
    const row = findRow(node);
    return row && actions.listActions(row).find(({ does }) => does === 'reply')?.run;
  });
  useEffect(() => {
    const timeline = menu.current?.parentElement;
    if (!timeline) return;
    const listeners = new AbortController();
    const options = { signal: listeners.signal };
    const hover = (e: PointerEvent): void => {
      const target = e.pointerType === 'touch' ? undefined : (e.target as Element);
      setBubble(target?.closest('.row')?.querySelector<HTMLElement>('.bubble'));
      setChip(target?.closest<HTMLElement>('[data-reaction]'));
    };
    const focus = ({ target }: Event): void => {
      if (target instanceof HTMLElement && target.matches('[data-reaction]:focus-visible'))
        setChip(target);
    };
    timeline.addEventListener('pointermove', hover, options);
    timeline.addEventListener('pointerleave', hover, options);
    timeline.addEventListener('focusin', focus, options);
    timeline.addEventListener('focusout', () => setChip(null), options);
    addEventListener('keydown', (e) => e.key === 'Escape' && setChip(null), options);
    watchSwipes(timeline, (node) => findReply(node), listeners.signal);
    return () => listeners.abort();
  }, [menu]);
  const reacted = findRow(chip);
  const reaction = reacted?.reactions.find(({ emoji }) => emoji === chip?.dataset['reaction']);
  return (
    <>
      {[...new Set([focused, bubble])].map((node) => {
        const row = findRow(node);
        if (!node || !row || row.deleted) return null;
        const bar = <HoverBar {...actions} row={row} bubble={node} hasFocus={node === focused} />;
        return createPortal(bar, node, row.key);
      })}
      {chip && reaction && (
        <ReactionTooltip
          key={`${reacted?.key} ${reaction.emoji}`}
          conversationId={actions.conversation.id}
          sequence={reacted?.sequence ?? 0}
          reaction={reaction}
          anchor={chip}
        />
      )}
    </>
  );
}

/** Returns the bubble of the row that contains the keyboard focus, in the workspace layout. */
function useFocusedBubble(menu: RefObject<HTMLElement | null>): HTMLElement | null | undefined {
  const isEnabled = useLayout() === 'workspace';
  const [bubble, setBubble] = useState<HTMLElement | null>();
  useEffect(() => {
    const timeline = menu.current?.parentElement;
    if (!timeline || !isEnabled) return;
    const listeners = new AbortController();
    const options = { signal: listeners.signal };
    const enter = (): void => {
      // A link focuses its message, and on a phone the bar would cover the message above.
      if (matchMedia('(pointer: coarse)').matches) return;
      const row = timeline.querySelector(':focus-visible')?.closest('.row');
      setBubble(row?.querySelector<HTMLElement>('.bubble'));
    };
    const leave = ({ relatedTarget }: FocusEvent): void => {
      if (!(relatedTarget instanceof Node && timeline.contains(relatedTarget))) setBubble(null);
    };
    timeline.addEventListener('focusin', enter, options);
    timeline.addEventListener('focusout', leave, options);
    return () => listeners.abort();
  }, [menu, isEnabled]);
  return isEnabled ? bubble : undefined;
}
