/** Hints about who was not notified of a message, and who could not decrypt it. They load on demand. */
import type { Conversation, MessageRow, User } from '@parley/sdk';
import { useClient, usePermissions, usePerson, useStore } from '@parley/sdk/react';
import { type MouseEvent, type ReactNode, useEffect, useState } from 'react';
import { useIsReadOnly } from '../names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from '../media/files.tsx';
import { useToast } from '../ui/toasts.tsx';
import { getDisplayName } from '../text/names.ts';
import { findUnreached, type Unreached } from './unreached-users.ts';
import { writtenMentions } from './written-mentions.ts';
import { describeLimitOrReason } from '../text/limit-text.ts';
import { useAction } from '../ui/use-action.ts';
import { Hint } from './hint.tsx';

interface HintProps {
  readonly conversation: Conversation;
  readonly row: MessageRow;
  readonly isActive: boolean;
}

export function RecipientHints(props: Omit<HintProps, 'conversation'>): ReactNode {
  const conversation = useClient().conversation(useConversationScope().conversationId);
  return (
    <>
      <MentionHint {...props} conversation={conversation} />
      <UndecryptedHint {...props} conversation={conversation} />
    </>
  );
}

/** The pressed button is about to disappear, so focus moves to its message. */
function focusRow(e: MouseEvent<HTMLElement>): void {
  e.currentTarget.closest('article')?.focus({ preventScroll: true });
}

function MentionHint({ conversation, row, isActive }: HintProps): ReactNode {
  const client = useClient();
  const notify = useToast();
  const { run } = useAction((error) => notify(describeLimitOrReason(error)));
  const info = useStore(conversation.info);
  const canAdd = usePermissions().allows('add_members', info) && info.canAdd && !info.groupDm;
  const isLive = useStore(client.connection).phase === 'live';
  const [unreached, setUnreached] = useState<Unreached>();
  const [added, setAdded] = useState<readonly string[]>([]);
  const isSent = row.sequence !== undefined;
  const text = row.content?.text;
  useEffect(() => {
    if (!isSent || !isLive || text === undefined || !writtenMentions.has(row.key)) return;
    let isStale = false;
    findUnreached(client, conversation, text).then(
      (found) => !isStale && setUnreached(found),
      // The check runs again on the next connection.
      () => undefined,
    );
    return () => {
      isStale = true;
    };
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a new `text` object with the same body needs no new check
  }, [client, conversation, row.key, isSent, isLive, text?.body]);
  const { users = [], groups = [], names = [] } = unreached ?? {};
  if (users.length + groups.length + names.length === 0) return null;
  const { hints } = strings;
  const describe = (user: User): string => {
    const name = getDisplayName(user);
    if (user.disabled) return hints.disabled(name);
    if (!added.includes(user.userId))
      return info.channel ? hints.notInChannel(name) : hints.notInConversation(name);
    const hasHistory = !info.encrypted && (info.channel || info.settings.history === 'all');
    return hasHistory ? hints.added(name) : hints.addedWithoutHistory(name);
  };
  const add = (userId: string): void =>
    run(async () => {
      await conversation.members.add([userId]);
      setAdded((before) => [...before, userId]);
    }, userId);
  const addable = users.filter((user) => canAdd && !user.disabled && !added.includes(user.userId));
  const tabIndex = isActive ? 0 : -1;
  return (
    <Hint>
      {groups.map(({ handle, absent, total }) => (
        <p key={handle}>
          {absent === total ? hints.groupAbsent(handle) : hints.groupPartlyAbsent(handle, absent)}
        </p>
      ))}
      {users.map((user) => (
        <p key={user.userId}>{describe(user)}</p>
      ))}
      {names.map((name) => (
        <p key={name}>{hints.unrecognized(name)}</p>
      ))}
      <div className="sender-hint-actions">
        {addable.map((user) => (
          <button
            key={user.userId}
            type="button"
            className="button primary"
            tabIndex={tabIndex}
            onClick={(e) => {
              focusRow(e);
              add(user.userId);
            }}
          >
            <span className="clip">{hints.add(getDisplayName(user))}</span>
          </button>
        ))}
        <button
          type="button"
          className="link-button"
          tabIndex={tabIndex}
          onClick={(e) => {
            focusRow(e);
            writtenMentions.delete(row.key);
            setUnreached(undefined);
          }}
        >
          {hints.dismiss}
        </button>
      </div>
    </Hint>
  );
}

function UndecryptedHint({ conversation, row, isActive }: HintProps): ReactNode {
  const me = useClient().me.get().userId;
  const isReadOnly = useIsReadOnly();
  const { undecrypted = [], resent = [], canSend } = useStore(conversation.info);
  const [copy, setCopy] = useState<MessageRow['pending']>(undefined);
  const copyState = useStore(copy?.state);
  const { sequence = 0 } = row;
  const readers = undecrypted.filter(
    ({ userId, from, through }) => userId !== me && from <= sequence && sequence <= through,
  );
  if (readers.length === 0) return null;
  const isResent = resent.some(([sender, message]) => sender === me && message === sequence);
  const isResending = copyState !== undefined && copyState.is !== 'FAILED';
  return (
    <Hint>
      {readers.map(({ userId }) => (
        <UndecryptedBy key={userId} userId={userId} />
      ))}
      {isResent && <p>{strings.hints.resent}</p>}
      {!isResent && !isResending && canSend && !isReadOnly && (
        <div className="sender-hint-actions">
          <button
            type="button"
            className="button primary"
            tabIndex={isActive ? 0 : -1}
            onClick={(e) => {
              focusRow(e);
              setCopy(conversation.resend(row.key));
            }}
          >
            {strings.hints.resend}
          </button>
        </div>
      )}
    </Hint>
  );
}

function UndecryptedBy({ userId }: { userId: string }): ReactNode {
  return <p>{strings.hints.undecrypted(getDisplayName(usePerson(userId)) || strings.someone)}</p>;
}
