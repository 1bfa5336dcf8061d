/** The conversation list, with the startup snapshot and the web client's empty states. */
import { type ReactNode, useRef } from 'react';
import { strings } from '../i18n/strings.ts';
import {
  ConversationList,
  type ConversationListProps,
} from '@parley/react/internal/list/conversation-list.tsx';
import { ListEdge } from './list-edge.tsx';
import { useSnapshot } from './use-snapshot.ts';
import { Welcome } from '../onboarding/welcome.tsx';

interface MessengerListProps extends ConversationListProps {
  readonly onNewChat: () => void;
  readonly onMessage: (userId: string) => void;
}

export function MessengerList(props: MessengerListProps): ReactNode {
  const box = useRef<HTMLDivElement>(null);
  useSnapshot(box, props.filter === 'all' && props.ids === undefined);
  return (
    <ConversationList
      {...props}
      box={box}
      empty={renderEmpty(props)}
      renderEdge={(edge, list, focusRow) => <ListEdge {...{ edge, list, box, focusRow }} />}
    />
  );
}

function renderEmpty({ filter, ids, onNewChat, onMessage }: MessengerListProps): ReactNode {
  if (ids !== undefined) return <p className="list-note">{strings.emptyFolder}</p>;
  if (filter !== 'all') return undefined;
  return (
    <>
      <p className="list-note not-phone">{strings.emptyLists.all}</p>
      <div className="only-phone">
        <Welcome onNewChat={onNewChat} onMessage={onMessage} />
      </div>
    </>
  );
}
