/** A line that replaces one or more messages that this device cannot read, and says why. */
import type { WaitingRow } from '@parley/sdk';
import { describeUnreadable, explainUnreadable } from '@parley/sdk/internal';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useContext } from 'react';
import { EncryptionContext } from '../encryption/use-encryption.ts';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from '../media/files.tsx';
import { Icon } from '../ui/icons.tsx';
import type { FeedItemProps } from './message-row.tsx';

export function WaitingArticle(props: FeedItemProps & { readonly row: WaitingRow }): ReactNode {
  const { row } = props;
  const client = useClient();
  const info = useStore(client.conversation(useConversationScope().conversationId).info);
  // The components do not know the state of an application's own `e2ee`.
  const state = useStore(useContext(EncryptionContext)?.state);
  const phase = state?.phase ?? (client.encrypted ? 'starting' : 'off');
  const why = explainUnreadable(row, { ...info, me: client.me.get().userId, phase });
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
