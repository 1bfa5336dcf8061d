/** A line that replaces one or more messages that this device cannot read, and says why. */
import type { WaitingRow } from '@parley/sdk';
import { describeUnreadable, explainUnreadable } from '@parley/sdk/internal';
import { useClient, useStore } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { useEncryption } from '../encryption/use-encryption.ts';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from '../media/files.tsx';
import { Icon } from '../ui/icons.tsx';
import type { FeedItemProps } from './message-row.tsx';

export function WaitingArticle(props: FeedItemProps & { readonly row: WaitingRow }): ReactNode {
  const { row } = props;
  const client = useClient();
  const info = useStore(client.conversation(useConversationScope().conversationId).info);
  const isLocked = useEncryption().phase === 'locked';
  const why = explainUnreadable(row, { ...info, me: client.me.get().userId, isLocked });
  const text = describeUnreadable(why, strings);
  return (
    <article
      className="service noticed unreadable"
      data-key={row.key}
      data-sequence={row.sequence}
      tabIndex={props.isActive ? 0 : -1}
      aria-label={text}
      aria-posinset={row.sequence}
      aria-setsize={props.setSize}
    >
      <Icon name="lock" size={14} />
      {text}
    </article>
  );
}
