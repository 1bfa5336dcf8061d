/** A poll in the timeline, with its live results. */
import {
  type Conversation,
  type MessageRow,
  type Poll,
  type Reactor,
  findVotedOption,
  setVote,
  tallyVotes,
} from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { Icon } from '../ui/icons.tsx';
import { useHasFeature } from '../chat/use-feature.ts';
import { useName, useIsReadOnly } from '../chat/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { useConversationScope } from '../media/files.tsx';
import { canVoteIn } from './can-vote.ts';

interface PollCardProps {
  readonly row: MessageRow;
  readonly poll: Poll;
  readonly isActive: boolean;
}

const REFRESH_MS = 300;
/** Every viewer lists every voter, so a large poll refreshes less often. */
const REFRESH_MS_PER_VOTER = 20;
const RETRY_MS = 10_000;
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
  const [latest, setLatest] = useState(-1);
  const isLive = useStore(client.connection).phase === 'live';
  const reactors = useReactors(conversation, row, isLive);
  const own = row.reactions.filter(({ me }) => me).map(({ emoji }) => emoji);
  // While a changed vote is in flight, the row still has the previous vote as well.
  const isChanging = row.change !== undefined && poll.multiple !== true && latest >= 0;
  const emojis = isChanging ? own.filter((emoji) => findVotedOption(poll, emoji) === latest) : own;
  const others = reactors?.filter((reactor) => reactor.userId !== userId) ?? [];
  const voters = tallyVotes(poll, [...others, { userId, emojis }]);
  const total = new Set(voters.flat()).size;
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
            onClick={() => {
              setLatest(index);
              setVote(conversation, row, index, !users.includes(userId));
            }}
          >
            <span className="poll-check">
              <Icon name="check" size={14} />
            </span>
            <span>
              <bdi>{poll.options[index]}</bdi>
            </span>{' '}
            <b>{reactors && users.length}</b>
            <span className="poll-bar">
              <i style={{ width: `${reactors && total ? (100 * users.length) / total : 0}%` }} />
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
        {reactors ? text.voters(total) : isLive ? strings.loading : text.resultsOffline}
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

/** Reaction counts cannot show that one user chose two options, so the tally needs the users. */
function useReactors(
  conversation: Conversation,
  { key, reactions }: MessageRow,
  isLive: boolean,
): readonly Reactor[] | undefined {
  const [loaded, setLoaded] = useState<
    { source: unknown; reactors: readonly Reactor[] } | undefined
  >(reactions.length === 0 ? { source: reactions, reactors: [] } : undefined);
  const [isFetching, setFetching] = useState(false);
  useEffect(() => {
    if (!isLive || isFetching || reactions.length === 0 || loaded?.source === reactions) return;
    setFetching(true);
    const pause = (ms: number): void => void setTimeout(() => setFetching(false), ms);
    conversation.reactors(key).then(
      (reactors) => {
        setLoaded({ source: reactions, reactors });
        pause(REFRESH_MS + reactors.length * REFRESH_MS_PER_VOTER);
      },
      () => pause(RETRY_MS),
    );
  }, [conversation, key, reactions, isLive, isFetching, loaded]);
  return reactions.length === 0 ? [] : loaded?.reactors;
}
