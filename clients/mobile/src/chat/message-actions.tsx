/** The sheet that opens on a long press. */
import type { Conversation, MessageRow } from '@parley/sdk';
import { useClient, useInfo, useStore } from '@parley/sdk/react';
import { Pressable, View } from 'react-native';
import { Button, Label } from '../ui/controls.tsx';
import { Sheet } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { summarizeRow } from './content.ts';
import { strings } from '../i18n/strings.ts';

const REACTIONS = ['👍', '❤️', '😂', '😮', '😢', '🙏'];

export function MessageActions({
  conversation,
  row,
  onClose,
}: {
  conversation: Conversation;
  row: MessageRow;
  onClose: () => void;
}) {
  const colors = useColors();
  const { canSend, encrypted } = useInfo(conversation);
  const hasReactions = useStore(useClient().features)?.has('reactions') ?? true;
  const reply = (): void => {
    conversation.draft.set({ ...conversation.draft.get(), replyTo: row.key });
    onClose();
  };
  return (
    <Sheet title={strings.messageActions} onClose={onClose}>
      <Label selectable color="muted" numberOfLines={4}>
        {summarizeRow(row)}
      </Label>
      {hasReactions && !encrypted && (
        <View style={{ flexDirection: 'row', justifyContent: 'space-between' }}>
          {REACTIONS.map((emoji) => {
            const isMine = row.reactions.some(
              (reaction) => reaction.emoji === emoji && reaction.me,
            );
            const toggle = (): void => {
              conversation.react(row.key, emoji, !isMine);
              onClose();
            };
            return (
              <Pressable
                key={emoji}
                role="checkbox"
                aria-checked={isMine}
                onPress={toggle}
                style={{
                  padding: 7,
                  borderRadius: 24,
                  backgroundColor: isMine ? colors.outgoing : colors.field,
                }}
              >
                <Label size="large" allowFontScaling={false}>
                  {emoji}
                </Label>
              </Pressable>
            );
          })}
        </View>
      )}
      {canSend && !encrypted && <Button label={strings.reply} kind="primary" onPress={reply} />}
    </Sheet>
  );
}
