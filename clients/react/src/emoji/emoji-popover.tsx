/** A popover that shows the emoji picker next to its anchor. */
import { forwardRef, type ReactNode, type Ref, useImperativeHandle, useRef, useState } from 'react';
import { lazyScreen } from '../ui/lazy-screen.tsx';
import { openMenuAt } from '../ui/menu.ts';
import { useBack } from '../ui/use-back.ts';
import { useToggle } from '../ui/use-toggle.ts';
import { strings } from '../i18n/strings.ts';
import { getFocused } from '../ui/focus.ts';
import { isImeKey } from '../ui/ime.ts';

const EmojiPanel = lazyScreen(async () => (await import('./emoji-panel.tsx')).EmojiPanel);
const EmojiSheet = lazyScreen(async () => (await import('./emoji-sheet.tsx')).EmojiSheet);

export interface EmojiPopoverHandle {
  readonly open: (near: Element | undefined) => void;
}

interface EmojiPopoverProps {
  readonly onSelect: (emoji: string) => void;
  readonly onToggle?: (isOpen: boolean) => void;
}

export const EmojiPopover = forwardRef(function EmojiPopover(
  { onSelect, onToggle }: EmojiPopoverProps,
  ref: Ref<EmojiPopoverHandle>,
): ReactNode {
  const panel = useRef<HTMLDivElement>(null);
  const origin = useRef<Element | null>(null);
  const [isOpen, setOpen] = useState(false);
  const [isManaging, setManaging] = useState(false);
  useImperativeHandle(ref, () => ({
    open(near) {
      origin.current = getFocused();
      if (panel.current !== null && near !== undefined) openMenuAt(panel.current, near);
    },
  }));
  const close = (): void => {
    panel.current?.hidePopover();
    if (origin.current instanceof HTMLElement) origin.current.focus({ preventScroll: true });
  };
  useToggle(panel, (isShown) => {
    setOpen(isShown);
    onToggle?.(isShown);
  });
  useBack(isOpen ? close : undefined);
  return (
    <>
      <div
        ref={panel}
        className="menu emoji-panel"
        popover="manual"
        role="dialog"
        aria-label={strings.emoji}
        onKeyDown={(e) => {
          e.stopPropagation();
          if (e.key === 'Escape' && !isImeKey(e.nativeEvent)) close();
        }}
      >
        {isOpen && (
          <EmojiPanel
            onManage={() => {
              close();
              setManaging(true);
            }}
            onSelect={(emoji) => {
              close();
              onSelect(emoji);
            }}
          />
        )}
      </div>
      {isManaging && <EmojiSheet onClose={() => setManaging(false)} />}
    </>
  );
});
