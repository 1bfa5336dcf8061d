/** The composer's list of mention suggestions, and its keys. */
import type { Conversation, User } from '@parley/sdk';
import { findBegunMention, type MentionOption, useMentionOptions } from '@parley/sdk/internal';
import { type RefObject, useState } from 'react';
import { insertText } from '../ui/insert-text.ts';

export interface Mentions {
  /** The suggestions that match the input. Empty if no mention is being typed. */
  readonly options: readonly MentionOption[];
  readonly active: number;
  /** Whether the user is known not to be a member, and so would not be notified. */
  readonly isOutsider: (user: User) => boolean;
  readonly select: (option: MentionOption) => void;
  /** Returns true if the list handled the key. */
  readonly onKey: (key: string) => boolean;
  /** Call this when the text or caret changes. */
  readonly update: () => void;
}

export function useMentions(
  conversation: Conversation,
  field: RefObject<HTMLTextAreaElement | null>,
  write: (text: string) => void,
): Mentions {
  const [begun, setBegun] = useState<string | undefined>(undefined);
  const [active, setActive] = useState(0);
  const { options, isOutsider, getText } = useMentionOptions(conversation, begun);
  const update = (): void => {
    const { value = '', selectionStart = 0 } = field.current ?? {};
    setBegun(findBegunMention(value.slice(0, selectionStart)));
    setActive(0);
  };
  const select = (option: MentionOption): void => {
    const area = field.current;
    if (area === null) return;
    const from = area.selectionStart - (begun?.length ?? 0);
    write(insertText(area, getText(option), from));
    setBegun(undefined);
  };
  const onKey = (key: string): boolean => {
    const chosen = options[active];
    if (chosen === undefined) return false;
    const step = { ArrowDown: 1, ArrowUp: options.length - 1 }[key];
    if (step !== undefined) setActive((active + step) % options.length);
    else if (key === 'Enter' || key === 'Tab') select(chosen);
    else if (key === 'Escape') setBegun(undefined);
    else return false;
    return true;
  };
  return { options, active, isOutsider, select, onKey, update };
}
