/** Warns the sender of an unread message about the members who may be unable to read it. It loads on demand. */
import type { Conversation, Row } from '@parley/sdk';
import { type LockedRecipient, useLockedRecipients } from '@parley/sdk/internal';
import { usePerson } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { getDisplayName } from '../text/names.ts';

export function LockedRecipients(props: {
  readonly conversation: Conversation;
  readonly rows: readonly Row[];
}): ReactNode {
  const recipients = useLockedRecipients(props.conversation, props.rows);
  if (recipients.length === 0) return null;
  // A feed may contain only articles.
  return (
    <article className="service noticed">
      <div role="status">
        {recipients.map((recipient) => (
          <Recipient key={recipient.userId} {...recipient} />
        ))}
      </div>
    </article>
  );
}

function Recipient({ userId, isStranded }: LockedRecipient): ReactNode {
  const name = getDisplayName(usePerson(userId)) || strings.someone;
  return <p>{isStranded ? strings.hints.stranded(name) : strings.hints.locked(name)}</p>;
}
