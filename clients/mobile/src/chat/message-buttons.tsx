/** The buttons below a message: its thread, a bot's choices, and Stop for an answer that is being streamed. */
import type { Conversation, MessageRow } from '@parley/sdk';
import { useInfo } from '@parley/sdk/react';
import { Pressable, StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { useRoutes } from '../routes.ts';
import { Label } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { Icon, type IconName } from '../ui/icon.tsx';
import { ErrorText } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { isPreview } from './content.ts';

export function MessageButtons({
  conversation,
  row,
}: {
  conversation: Conversation;
  row: MessageRow;
}) {
  const navigation = useRoutes();
  const { canSend, first } = useInfo(conversation);
  const { run, isBusy, error } = useAction();
  const { sequence = 0, threadRoot, thread: { replyCount = 0, unreadCount = 0 } = {} } = row;
  const hasThread = threadRoot === undefined ? replyCount > 0 : threadRoot >= first;
  const openThread = (): void =>
    navigation.push('thread', {
      conversationId: conversation.id,
      root: threadRoot ?? sequence,
      ...(threadRoot && sequence > 0 && { sequence }),
    });
  const replies =
    strings.replies(replyCount) + (unreadCount > 0 ? ` · ${strings.newReplies(unreadCount)}` : '');
  return (
    <>
      {row.content?.buttons?.map(({ buttons = [] }, i) => (
        <View key={i} style={styles.buttons}>
          {buttons.map(({ id, label }) => (
            <Chip
              key={id}
              label={label}
              isBusy={isBusy}
              onPress={() => run(() => conversation.bots.press(sequence, id))}
            />
          ))}
        </View>
      ))}
      {isPreview(row) && canSend && (
        <Chip
          icon="stop"
          label={strings.assistant.stop}
          onPress={() => run(() => conversation.stopPreview(row))}
        />
      )}
      {hasThread && conversation.threadRoot === undefined && (
        <Chip
          icon="thread"
          label={threadRoot ? strings.viewThread : replies}
          onPress={openThread}
        />
      )}
      <ErrorText text={error} />
    </>
  );
}

interface ChipProps {
  readonly icon?: IconName;
  readonly label: string;
  readonly isBusy?: boolean;
  readonly onPress: () => void;
}

function Chip({ icon, label, isBusy = false, onPress }: ChipProps) {
  const backgroundColor = useColors().incoming;
  return (
    <Pressable
      role="button"
      disabled={isBusy}
      hitSlop={4}
      onPress={onPress}
      style={({ pressed }) => [
        styles.chip,
        { backgroundColor, opacity: pressed || isBusy ? 0.6 : 1 },
      ]}
    >
      {icon && <Icon name={icon} color="accent" size={16} />}
      <Label size="small" color="accent" style={{ fontWeight: '600', flexShrink: 1 }}>
        {label}
      </Label>
    </Pressable>
  );
}

const styles = StyleSheet.create({
  buttons: { flexDirection: 'row', flexWrap: 'wrap', columnGap: 4, maxWidth: '82%' },
  chip: {
    flexDirection: 'row',
    alignItems: 'center',
    gap: 6,
    minHeight: 36,
    maxWidth: '100%',
    marginTop: 4,
    paddingHorizontal: 14,
    borderRadius: 18,
  },
});
