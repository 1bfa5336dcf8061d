/** One conversation in the list. */
import type { ConversationRow } from '@parley/sdk';
import { useClient, useInfo } from '@parley/sdk/react';
import { memo } from 'react';
import { Pressable, StyleSheet, View } from 'react-native';
import { Avatar, useName } from '../account/avatar.tsx';
import { summarize } from '../chat/content.ts';
import { OnlineDot } from '../chat/presence.tsx';
import { Receipt } from '../chat/receipt.tsx';
import { prefixSender } from '@parley/sdk/portable/i18n/catalog';
import { markDirection } from '@parley/sdk/portable/text/text-direction';
import { strings } from '../i18n/strings.ts';
import { useTitle } from '../account/use-title.ts';
import { useRoutes } from '../routes.ts';
import { Label } from '../ui/controls.tsx';
import { Icon, type IconName } from '../ui/icon.tsx';
import { type Color, useColors } from '../ui/theme.ts';
import { formatDay, formatTime, isSameDay } from '../ui/time.ts';

interface ListRowProps {
  readonly row: ConversationRow;
  readonly onMenu: (row: ConversationRow) => void;
}

export const ListRow = memo(function ListRow({ row, onMenu }: ListRowProps) {
  const colors = useColors();
  const navigation = useRoutes();
  const { id, peer, unread, timeMs, muted } = row;
  const info = useInfo(useClient().conversation(id));
  const title = useTitle(info);
  const [preview, previewColor] = usePreview(row);
  return (
    <Pressable
      role="button"
      accessibilityActions={[{ name: 'longpress', label: strings.conversationActions }]}
      onAccessibilityAction={() => onMenu(row)}
      onPress={() => navigation.navigate('chat', { conversationId: id })}
      onLongPress={() => onMenu(row)}
      style={({ pressed }) => [styles.row, pressed && { backgroundColor: colors.field }]}
    >
      <View>
        <Avatar id={id} name={row.name || title} peer={peer} picture={row.picture} />
        {peer !== undefined && <OnlineDot userId={peer} />}
      </View>
      <View style={{ flex: 1, gap: 2 }}>
        <View style={styles.line}>
          <Label size="title" numberOfLines={1} style={{ flexShrink: 1 }}>
            {title}
          </Label>
          {info.encrypted && <Mark icon="lock" label={strings.encrypted} />}
          {muted && <Mark icon="bellOff" label={strings.muted} />}
          {timeMs > 0 && (
            <Label
              size="small"
              color={unread > 0 && !muted ? 'accent' : 'muted'}
              style={{ marginStart: 'auto', flexShrink: 0 }}
            >
              {isSameDay(timeMs, Date.now()) ? formatTime(timeMs) : formatDay(timeMs)}
            </Label>
          )}
        </View>
        <View style={styles.line}>
          <Label color={previewColor} numberOfLines={1} style={{ flex: 1, fontSize: 15 }}>
            {preview}
          </Label>
          <Receipt state={row.last?.state} />
          {row.pinned && <Mark icon="pin" label={strings.pinned} />}
          {row.mentions > 0 && <Badge text="@" label={strings.calledYou} color="accent" />}
          {(unread > 0 || row.markedUnread) && (
            <Badge
              text={unread > 99 ? '99+' : String(unread || '')}
              label={unread > 0 ? strings.unreadCount(unread) : strings.views.unread}
              color={muted ? 'muted' : 'accent'}
            />
          )}
        </View>
      </View>
    </Pressable>
  );
});

function Mark({ icon, label }: { icon: IconName; label: string }) {
  return (
    <View role="img" aria-label={label}>
      <Icon name={icon} color="muted" size={15} />
    </View>
  );
}

function Badge({ text, label, color }: { text: string; label: string; color: Color }) {
  return (
    <View
      role="img"
      aria-label={label}
      style={[styles.badge, { backgroundColor: useColors()[color] }]}
    >
      <Label size="small" color="onAccent" style={{ fontWeight: '600' }}>
        {text}
      </Label>
    </View>
  );
}

function usePreview({ kind, last, draft, typing }: ConversationRow): [string, Color] {
  const name = useName(typing[0] ?? last?.sender);
  const isGroup = kind === 'group';
  if (typing.length > 0) return [isGroup ? strings.isTyping(name) : strings.typing, 'accent'];
  if (draft) return [strings.draft(draft), 'danger'];
  if (last === undefined) return [strings.noMessages, 'muted'];
  const text = markDirection(summarize(last));
  return [isGroup ? prefixSender(last.mine ? strings.youName : name, text) : text, 'muted'];
}

const styles = StyleSheet.create({
  row: {
    flexDirection: 'row',
    alignItems: 'center',
    gap: 12,
    paddingHorizontal: 16,
    paddingVertical: 10,
  },
  line: { flexDirection: 'row', alignItems: 'center', gap: 6 },
  badge: {
    minWidth: 22,
    minHeight: 22,
    paddingHorizontal: 6,
    borderRadius: 11,
    alignItems: 'center',
    justifyContent: 'center',
  },
});
