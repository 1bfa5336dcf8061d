/**
 * A placeholder for a message that cannot be decrypted yet. It takes the message's place in the timeline and is aligned
 * like the sender's other messages.
 */
import type { WaitingRow } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { memo, type ReactNode } from 'react';
import { useDistinctName } from '../names/duplicate-names.tsx';
import { useLayout } from '../ui/layout.ts';
import { useTimes } from '../text/use-times.tsx';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from '../media/files.tsx';
import type { FeedItemProps } from './message-row.tsx';
import { Byline, SenderAvatar } from './sender.tsx';

interface WaitingProps extends FeedItemProps {
  readonly row: WaitingRow;
  readonly isGroup: boolean;
}

export const WaitingArticle = memo(function WaitingArticle(props: WaitingProps): ReactNode {
  const { row } = props;
  const name = useDistinctName(row.sender) || strings.someone;
  const time = useTimes().formatTime(row.timeMs);
  const client = useClient();
  const { undecrypted } = useStore(client.conversation(useConversationScope().conversationId).info);
  const isLost = undecrypted?.some(
    ({ userId, from, through }) =>
      userId === client.me.get().userId && from <= row.sequence && row.sequence <= through,
  );
  const text = isLost && !row.mine ? strings.cannotDecrypt : strings.waitingForMessage;
  const isWorkspace = useLayout() === 'workspace';
  const side = row.mine ? 'mine' : props.isGroup ? 'theirs in-group' : 'theirs';
  return (
    <article
      className={`row first last ${side}`}
      data-key={row.key}
      data-sequence={row.sequence}
      tabIndex={props.isActive ? 0 : -1}
      aria-label={[row.mine ? strings.youName : name, text, time].join(', ')}
      aria-posinset={row.sequence}
      aria-setsize={props.setSize}
    >
      {isWorkspace && <SenderAvatar userId={row.sender} />}
      <div className="bubble">
        {isWorkspace && (
          <Byline userId={row.sender} name={name} time={time} isActive={props.isActive} />
        )}
        <div className="flow" dir="auto">
          <span className="text gone">{text}</span>
          {!isWorkspace && (
            <span className="meta" dir="ltr">
              <span className="at">{time}</span>
            </span>
          )}
        </div>
      </div>
    </article>
  );
});
