/** A poll in the timeline, with its live results. */
import type { MessageRow, Poll } from '@parley/sdk';
import { canVoteIn, useHasFeature, usePoll } from '@parley/sdk/internal';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { Icon } from '../ui/icons.tsx';
import { useName, useIsReadOnly } from '../names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from '../media/files.tsx';

interface PollCardProps {
  readonly row: MessageRow;
  readonly poll: Poll;
  readonly isActive: boolean;
}

const NAMES_MAX = 50;

export function PollCard({ row, poll, isActive }: PollCardProps): ReactNode {
  const text = strings.poll;
  const client = useClient();
  const conversation = client.conversation(useConversationScope().conversationId);
  const { userId } = client.me.get();
  const info = useStore(conversation.info);
  const isOffered = useHasFeature()('reactions');
  const canVote = !useIsReadOnly() && canVoteIn(info) && isOffered;
  const [showsVoters, setShowsVoters] = useState(false);
  const { voters, total, isKnown, toggle } = usePoll(conversation, row, poll);
  const isLive = useStore(client.connection).phase === 'live';
  const tabIndex = isActive ? 0 : -1;
  return (
    <div
      className="poll"
      role="group"
      aria-label={poll.question}
      data-multiple={poll.multiple === true}
    >
      <b>
        <bdi>{poll.question}</bdi>
      </b>
      <small>{poll.multiple === true ? text.selectMany : text.selectOne}</small>
      {voters.map((users, index) => (
        <div key={index}>
          <button
            type="button"
            className="poll-option"
            aria-pressed={users.includes(userId)}
            tabIndex={tabIndex}
            disabled={!canVote}
            onClick={() => toggle(index)}
          >
            <span className="poll-check">
              <Icon name="check" size={14} />
            </span>
            <span>
              <bdi>{poll.options[index]}</bdi>
            </span>{' '}
            <b>{isKnown && users.length}</b>
            <span className="poll-bar">
              <i style={{ width: `${isKnown && total ? (100 * users.length) / total : 0}%` }} />
            </span>
          </button>
          {showsVoters && <Voters users={users} />}
        </div>
      ))}
      <button
        type="button"
        className="link-button"
        tabIndex={tabIndex}
        aria-expanded={showsVoters}
        disabled={total === 0}
        onClick={() => setShowsVoters(!showsVoters)}
      >
        {isKnown ? text.voters(total) : isLive ? strings.loading : text.resultsOffline}
      </button>
    </div>
  );
}

function Voters({ users }: { users: readonly string[] }): ReactNode {
  return (
    <small className="poll-voters">
      {users.slice(0, NAMES_MAX).map((id) => (
        <VoterName key={id} userId={id} />
      ))}
      {users.length > NAMES_MAX && <bdi>{strings.more(users.length - NAMES_MAX)}</bdi>}
    </small>
  );
}

function VoterName({ userId }: { userId: string }): ReactNode {
  return <bdi>{useName(userId) || strings.someone}</bdi>;
}
