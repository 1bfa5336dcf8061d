/** Leads from a chat to its unread thread replies, whose first message may be far up. */
import { useUnreadReplies } from '@parley/sdk/internal';
import { Pressable, StyleSheet } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { useRoutes } from '../routes.ts';
import { Badge } from '../ui/badge.tsx';
import { Label } from '../ui/controls.tsx';
import { Icon } from '../ui/icon.tsx';
import { useColors } from '../ui/theme.ts';

export function RepliesBar({ conversationId }: { conversationId: string }) {
  const navigation = useRoutes();
  const { border, field } = useColors();
  const { root, count = 0, mentions = 0 } = useUnreadReplies(conversationId) ?? {};
  if (root === undefined) return null;
  return (
    <Pressable
      role="button"
      onPress={() => navigation.push('thread', { conversationId, root })}
      style={({ pressed }) => [
        styles.bar,
        { borderColor: border },
        pressed && { backgroundColor: field },
      ]}
    >
      <Icon name="thread" color="accent" size={20} />
      <Label color="accent" style={styles.text}>
        {strings.unreadReplies(count)}
      </Label>
      {mentions > 0 && <Badge text="@" label={strings.calledYou} />}
      <Icon name="forward" color="muted" size={16} />
    </Pressable>
  );
}

const styles = StyleSheet.create({
  bar: {
    flexDirection: 'row',
    alignItems: 'center',
    gap: 10,
    minHeight: 44,
    paddingHorizontal: 16,
    paddingVertical: 6,
    borderBottomWidth: StyleSheet.hairlineWidth,
  },
  text: { flex: 1, fontSize: 15, fontWeight: '600' },
});
