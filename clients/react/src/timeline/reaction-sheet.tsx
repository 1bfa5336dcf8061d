/** Lists the users who reacted to a message. */
import type { Conversation, MessageRow, Reactor } from '@parley/sdk';
import { type ReactNode, useEffect, useState } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { Sheet } from '../ui/sheet.tsx';
import { useName } from '../chat/use-title.ts';
import { EmojiText } from '../emoji/lazy-emoji.tsx';
import { getReason, describeReason } from '../text/reason-text.ts';
import { strings } from '../i18n/strings.ts';

export interface ReactionSheetProps {
  readonly conversation: Conversation;
  readonly row: MessageRow;
  readonly close: () => void;
}

export function ReactionSheet({ conversation, row, close }: ReactionSheetProps): ReactNode {
  const [reactors, setReactors] = useState<readonly Reactor[] | undefined>(undefined);
  const [errorText, setErrorText] = useState<string | undefined>(undefined);
  useEffect(() => {
    let isGone = false;
    conversation.reactors(row.key).then(
      (all) => !isGone && setReactors(all),
      (error: unknown) => !isGone && setErrorText(describeReason(getReason(error))),
    );
    return () => {
      isGone = true;
    };
  }, [conversation, row.key]);
  return (
    <Sheet title={strings.reactions} close={close}>
      <div className="sheet-body" aria-busy={reactors === undefined}>
        {errorText !== undefined && (
          <p className="error" role="alert">
            {errorText}
          </p>
        )}
        <ul className="card-list">
          {(reactors ?? []).map((reactor) => (
            <ReactorItem key={reactor.userId} reactor={reactor} />
          ))}
        </ul>
      </div>
    </Sheet>
  );
}

function ReactorItem({ reactor }: { reactor: Reactor }): ReactNode {
  const name = useName(reactor.userId) || strings.someone;
  return (
    <li className="person" data-reactor={reactor.userId}>
      <FlagAvatar id={reactor.userId} name={name} size="small" />
      <span className="stack">
        <span className="name clip" dir="auto">
          {name}
        </span>
      </span>
      <span className="given">
        <EmojiText text={reactor.emojis.join(' ')} />
      </span>
    </li>
  );
}
