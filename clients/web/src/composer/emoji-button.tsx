/** Opens the emoji picker for the composer. */
import { type ReactNode, useRef, useState } from 'react';
import { Icon } from '../art/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { EmojiPopover, type EmojiPopoverHandle } from './emoji-popover.tsx';

export function EmojiButton({ onSelect }: { onSelect: (emoji: string) => void }): ReactNode {
  const picker = useRef<EmojiPopoverHandle>(null);
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button
        type="button"
        className="icon-button"
        aria-label={strings.emoji}
        aria-haspopup="dialog"
        aria-expanded={isOpen}
        onClick={(e) => picker.current?.open(e.currentTarget)}
      >
        <Icon name="smile" />
      </button>
      <EmojiPopover ref={picker} onSelect={onSelect} onToggle={setOpen} />
    </>
  );
}
