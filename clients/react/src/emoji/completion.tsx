/** Suggests emoji for the `:name` before the caret. Focus stays in the text field. */
import { type ReactNode, type RefObject, useEffect, useId, useLayoutEffect, useState } from 'react';
import { insertText } from '../ui/insert-text.ts';
import { strings } from '../i18n/strings.ts';
import { useCustomEmoji } from './catalog.ts';
import { renderEmojiNames } from './named-emoji.tsx';
import { type NamedEmoji, searchNames } from './short-names.ts';
import { getFocused } from '../ui/focus.ts';
import { useEffectEvent } from '../ui/use-effect-event.ts';
import { isImeKey } from '../ui/ime.ts';

export interface CompletionProps {
  readonly field: RefObject<HTMLTextAreaElement | null>;
  readonly text: string;
  readonly write: (text: string) => void;
}

/** Requires two characters, so that emoticons such as `:p` do not open the list. */
const PARTIAL_NAME = /(?<![\w:/=[.?#-]):([a-z\d_+-]{2,64})$/;
const SUGGESTIONS_MAX = 6;

export function Completion(props: CompletionProps): ReactNode {
  const { field, text } = props;
  const [query, setQuery] = useState<string>();
  const [dismissedText, setDismissedText] = useState<string>();
  useLayoutEffect(() => {
    const area = field.current;
    if (area === null) return;
    const update = (): void => setQuery(findQuery(area));
    const listeners = new AbortController();
    for (const name of ['keyup', 'click', 'focus', 'blur'])
      area.addEventListener(name, update, { signal: listeners.signal });
    update();
    return () => listeners.abort();
  }, [field, text]);
  if (query === undefined || text === dismissedText) return null;
  return <Suggestions {...props} query={query} dismiss={() => setDismissedText(text)} />;
}

function findQuery(area: HTMLTextAreaElement): string | undefined {
  const before = area.value.slice(0, area.selectionStart);
  const isInCode = (before.match(/`+/g)?.length ?? 0) % 2 === 1;
  const isInName = /[\w:]/.test(area.value.charAt(area.selectionStart));
  if (isInCode || isInName || area.readOnly || getFocused() !== area) return undefined;
  return PARTIAL_NAME.exec(before)?.[1];
}

interface SuggestionsProps extends CompletionProps {
  readonly query: string;
  readonly dismiss: () => void;
}

function Suggestions({ field, write, query, dismiss }: SuggestionsProps): ReactNode {
  const id = useId();
  const customNames = useCustomEmoji().emoji?.map(({ name }) => name) ?? [];
  const matches = searchNames(query, customNames).slice(0, SUGGESTIONS_MAX);
  const [activeName, setActiveName] = useState<string>();
  const active = Math.max(
    0,
    matches.findIndex(({ name }) => name === activeName),
  );
  const isOpen = matches.length > 0;
  const select = (emoji: NamedEmoji | undefined): void => {
    const area = field.current;
    if (area && emoji)
      write(insertText(area, `${emoji.text} `, area.selectionStart - query.length - 1));
  };
  const handleKey = useEffectEvent((e: KeyboardEvent) => {
    if (isImeKey(e) || e.shiftKey) return;
    const step = { ArrowDown: 1, ArrowUp: -1 }[e.key];
    if (step !== undefined) setActiveName(matches.at((active + step) % matches.length)?.name);
    else if (e.key === 'Enter' || e.key === 'Tab') select(matches[active]);
    else if (e.key === 'Escape') dismiss();
    else return;
    e.preventDefault();
    // The composer must not also send the message or leave the conversation.
    e.stopPropagation();
  });
  useEffect(() => {
    const area = field.current;
    if (area === null || !isOpen) return;
    const listener = (e: KeyboardEvent): void => handleKey(e);
    area.addEventListener('keydown', listener);
    area.setAttribute('aria-controls', id);
    area.setAttribute('aria-activedescendant', `${id}-${active}`);
    return () => {
      area.removeEventListener('keydown', listener);
      area.removeAttribute('aria-controls');
      area.removeAttribute('aria-activedescendant');
    };
  }, [field, id, active, isOpen]);
  if (!isOpen) return null;
  return (
    <div className="mentions emoji-suggestions" role="listbox" id={id} aria-label={strings.emoji}>
      {matches.map((emoji, i) => (
        <div
          key={emoji.name}
          id={`${id}-${i}`}
          role="option"
          aria-selected={i === active}
          className="person"
          onMouseDown={(e) => e.preventDefault()}
          onClick={() => select(emoji)}
        >
          <span className="emoji-sample" aria-hidden="true">
            {renderEmojiNames(emoji.text)}
          </span>
          <span className="clip">:{emoji.name}:</span>
        </div>
      ))}
    </div>
  );
}
