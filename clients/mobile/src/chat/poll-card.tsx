/** A poll with its live results. */
import type { Conversation, MessageRow, Poll } from '@parley/sdk';
import { canVoteIn, useHasFeature, usePoll } from '@parley/sdk/internal';
import { useConnection, useInfo, useMe } from '@parley/sdk/react';
import { Pressable, StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Label } from '../ui/controls.tsx';
import { Icon } from '../ui/icon.tsx';
import { useColors } from '../ui/theme.ts';

interface PollCardProps {
  readonly conversation: Conversation;
  readonly row: MessageRow;
  readonly poll: Poll;
  readonly onLongPress: () => void;
}

export function PollCard({ conversation, row, poll, onLongPress }: PollCardProps) {
  const { accent, inset, muted } = useColors();
  const { userId } = useMe();
  const { voters, total, isKnown, toggle } = usePoll(conversation, row, poll);
  const isOffered = useHasFeature()('reactions');
  const canVote = canVoteIn(useInfo(conversation)) && isOffered;
  const missing = useConnection().phase === 'live' ? strings.loading : strings.poll.resultsOffline;
  return (
    <View style={styles.poll}>
      <Label size="title">{poll.question}</Label>
      <Label size="small" color="muted">
        {poll.multiple ? strings.poll.selectMany : strings.poll.selectOne}
      </Label>
      {voters.map((users, index) => {
        const isMine = users.includes(userId);
        const share = isKnown && total > 0 ? users.length / total : 0;
        return (
          <Pressable
            key={index}
            role={poll.multiple ? 'checkbox' : 'radio'}
            aria-checked={isMine}
            disabled={!canVote}
            onPress={() => toggle(index)}
            onLongPress={onLongPress}
            style={styles.option}
          >
            <View
              style={[
                styles.check,
                isMine ? { borderColor: accent, backgroundColor: accent } : { borderColor: muted },
              ]}
            >
              {isMine && <Icon name="check" color="onAccent" size={14} />}
            </View>
            <View style={{ flex: 1, gap: 4 }}>
              <View style={{ flexDirection: 'row', gap: 8 }}>
                <Label style={{ flex: 1 }}>{poll.options[index]}</Label>
                {isKnown && <Label color="muted">{users.length}</Label>}
              </View>
              <View style={[styles.bar, { backgroundColor: inset }]}>
                <View style={[styles.bar, { width: `${100 * share}%`, backgroundColor: accent }]} />
              </View>
            </View>
          </Pressable>
        );
      })}
      <Label size="small" color="muted">
        {isKnown ? strings.poll.voters(total) : missing}
      </Label>
    </View>
  );
}

const styles = StyleSheet.create({
  poll: { width: 260, maxWidth: '100%', gap: 2 },
  option: {
    flexDirection: 'row',
    alignItems: 'center',
    gap: 10,
    minHeight: 44,
    paddingVertical: 4,
  },
  check: {
    width: 22,
    height: 22,
    borderRadius: 11,
    borderWidth: 2,
    alignItems: 'center',
    justifyContent: 'center',
  },
  bar: { height: 6, borderRadius: 3 },
});
