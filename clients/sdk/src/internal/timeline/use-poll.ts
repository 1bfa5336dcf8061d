/** A poll's live results, which include the user's own vote before the server has it. */
import { useEffect, useState } from 'react';
import type { Conversation } from '../../conversation-interface.ts';
import type { MessageRow } from '../../message-interface.ts';
import type { Reactor } from '../../protocol/contract.ts';
import { type Poll, findVotedOption } from '../../protocol/poll.ts';
import { setVote, tallyVotes } from '../../workspace/polls.ts';
import { useClient, useStore } from '../../react.ts';

interface PollState {
  /** Each option's voters. */
  readonly voters: readonly (readonly string[])[];
  readonly total: number;
  /** False until the other users' votes have loaded. */
  readonly isKnown: boolean;
  readonly toggle: (index: number) => void;
}

const REFRESH_MS = 300;
/** Every viewer lists every voter, so a large poll refreshes less often. */
const REFRESH_MS_PER_VOTER = 20;
const RETRY_MS = 10_000;

export function usePoll(conversation: Conversation, row: MessageRow, poll: Poll): PollState {
  const client = useClient();
  const { userId } = client.me.get();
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
  const toggle = (index: number): void => {
    setLatest(index);
    setVote(conversation, row, index, !voters[index]?.includes(userId));
  };
  return { voters, total, isKnown: reactors !== undefined, toggle };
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
