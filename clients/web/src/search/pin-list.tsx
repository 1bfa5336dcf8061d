/** A conversation's pinned messages, newest first. */
import type { Conversation } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { QuoteText } from '@parley/react/internal/markup/inline-text.tsx';

interface PinListProps {
  readonly conversation: Conversation;
  readonly onOpen: (id: string, sequence: number) => void;
}

export function PinList({ conversation, onOpen }: PinListProps): ReactNode {
  const { pins } = useStore(conversation.info);
  return (
    <ul>
      {pins.toReversed().map((sequence) => (
        <li key={sequence}>
          <button
            type="button"
            className="list-row pin-result"
            onClick={() => onOpen(conversation.id, sequence)}
          >
            <Icon name="pin" size={18} />
            <PinText conversation={conversation} sequence={sequence} />
          </button>
        </li>
      ))}
    </ul>
  );
}

function PinText(props: { conversation: Conversation; sequence: number }): ReactNode {
  const quote = useStore(props.conversation.quote(props.sequence));
  return (
    <span className="clip" dir="auto">
      <QuoteText quote={quote} />
    </span>
  );
}
