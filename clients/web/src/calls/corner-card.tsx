/** A card in a corner of the page. It is not modal and never takes the focus. */
import { type ReactNode, useLayoutEffect, useRef, useSyncExternalStore } from 'react';
import { createPortal } from 'react-dom';
import { useFocusShortcut } from './use-focus-shortcut.ts';

interface CornerCardProps {
  readonly label: string;
  /** Called for Esc while the focus is in the card. */
  readonly onClose: () => void;
  readonly children: ReactNode;
}

export function CornerCard(props: CornerCardProps): ReactNode {
  // Everything outside a modal dialog is inert, so the card moves into the top one.
  const host = useSyncExternalStore(watchDialogs, findTopDialog);
  return createPortal(<Card {...props} />, host);
}

function Card({ label, onClose, children }: CornerCardProps): ReactNode {
  const card = useRef<HTMLElement>(null);
  useFocusShortcut(card);
  useLayoutEffect(() => {
    if (card.current?.isConnected) card.current.showPopover();
  }, []);
  return (
    <section
      ref={card}
      className="call call-corner"
      popover="manual"
      aria-label={label}
      tabIndex={-1}
      onKeyDown={(e) => {
        if (e.key !== 'Escape') return;
        // An enclosing dialog stays open.
        e.preventDefault();
        onClose();
      }}
    >
      {children}
    </section>
  );
}

function findTopDialog(): Element {
  return [...document.querySelectorAll('dialog:modal')].at(-1) ?? document.body;
}

function watchDialogs(onChange: () => void): () => void {
  const observer = new MutationObserver(onChange);
  observer.observe(document.body, { subtree: true, childList: true, attributeFilter: ['open'] });
  return () => observer.disconnect();
}
