/** The emoji picker. The emoji data is loaded from this server in the user's language. */
import { EmojiPicker } from 'frimousse';
import { type ReactNode, useEffect, useRef } from 'react';
import { strings } from '../i18n/strings.ts';

export function EmojiPanel({ onSelect }: { onSelect: (emoji: string) => void }): ReactNode {
  const panel = useRef<HTMLDivElement>(null);
  const search = useRef<HTMLInputElement>(null);
  useEffect(() => {
    // On a phone, focusing the search field would open the keyboard and cover the emoji.
    const isTouch = matchMedia('(pointer: coarse)').matches;
    (isTouch ? panel : search).current?.focus();
  }, []);
  return (
    <EmojiPicker.Root
      ref={panel}
      tabIndex={-1}
      emojibaseUrl="/emoji"
      locale={strings.emojiData}
      columns={8}
      onEmojiSelect={({ emoji }) => onSelect(emoji)}
    >
      <EmojiPicker.Search
        ref={search}
        className="input"
        aria-label={strings.findEmoji}
        placeholder={strings.findEmoji}
      />
      <EmojiPicker.Viewport className="emoji-viewport">
        <EmojiPicker.Loading className="note">{strings.loading}</EmojiPicker.Loading>
        <EmojiPicker.Empty className="note">{strings.noEmoji}</EmojiPicker.Empty>
        <EmojiPicker.List />
      </EmojiPicker.Viewport>
    </EmojiPicker.Root>
  );
}
