/** The reactions section of a message's menu: shortcuts for common emoji, and a button for all other emoji. */
import type { MessageRow } from '@parley/sdk';
import type { ReactNode } from 'react';
import { Icon } from '../ui/icons.tsx';
import { useLayout } from '../ui/layout.ts';
import { chooseReactionForm } from '@parley/sdk/portable/text/emoji-forms';
import { strings } from '../i18n/strings.ts';

const QUICK_REACTIONS = {
  workspace: ['👀', '✅', '👍', '🎉', '❤️', '😂'],
  messenger: ['👍', '❤️', '😂', '🎉', '😮', '😢'],
};

export function useQuickReactions(): readonly string[] {
  return QUICK_REACTIONS[useLayout()];
}

export function hasReacted(row: MessageRow, emoji: string): boolean {
  const form = chooseReactionForm(emoji, row.reactions);
  return row.reactions.some((reaction) => reaction.emoji === form && reaction.me === true);
}

interface QuickReactionsProps {
  readonly row: MessageRow;
  readonly react: (emoji: string) => void;
  readonly onMore: () => void;
}

export function QuickReactions({ row, react, onMore }: QuickReactionsProps): ReactNode {
  return (
    <div className="quick" role="group" aria-label={strings.react}>
      {useQuickReactions().map((emoji) => (
        <button
          type="button"
          role="menuitemcheckbox"
          key={emoji}
          aria-checked={hasReacted(row, emoji)}
          onClick={() => react(emoji)}
        >
          {emoji}
        </button>
      ))}
      <button type="button" role="menuitem" aria-label={strings.otherReaction} onClick={onMore}>
        <Icon name="plus" size={18} />
      </button>
    </div>
  );
}
