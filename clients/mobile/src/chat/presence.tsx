/** Shows whether users are online, and when they were last seen. */
import type { Conversation } from '@parley/sdk';
import { getAvailability, PRESENCE_MEMBERS_MAX, useUserPresence } from '@parley/sdk/internal';
import { useInfo, useMe, usePresence, useStore } from '@parley/sdk/react';
import { StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { useColors } from '../ui/theme.ts';
import { formatDay, formatTime, isSameDay } from '../ui/time.ts';

const DOT_COLORS = { online: '#23a55a', away: '#d99a00', busy: '#e5484d' };

/** Returns '' if the presence is hidden or unknown. */
export function usePresenceText(userId: string | undefined): string {
  const presence = useUserPresence(userId);
  const availability = getAvailability(presence);
  if (availability !== undefined) return strings.there[availability];
  const timeMs = presence?.lastSeenTimeMs;
  if (timeMs === undefined) return '';
  const day = isSameDay(timeMs, Date.now()) ? '' : `${formatDay(timeMs)} `;
  return strings.lastSeen(day + formatTime(timeMs));
}

/** Covers a corner of the avatar that has the same parent. */
export function OnlineDot({ userId }: { userId: string | undefined }) {
  const borderColor = useColors().surface;
  const availability = getAvailability(useUserPresence(userId));
  if (availability === undefined) return null;
  return (
    <View
      accessible
      role="img"
      aria-label={strings.there[availability]}
      style={[styles.dot, { borderColor, backgroundColor: DOT_COLORS[availability] }]}
    />
  );
}

/** Counts the other members who are online. Returns 0 for a DM or a large group. */
export function useOnlineCount(conversation: Conversation): number {
  const { kind, memberCount } = useInfo(conversation);
  const me = useMe().userId;
  const isTracked = kind === 'group' && memberCount <= PRESENCE_MEMBERS_MAX + 1;
  const members = useStore(isTracked ? conversation.members : undefined)?.items ?? [];
  const others = members.map(({ userId }) => userId).filter((userId) => userId !== me);
  return [...usePresence(others).values()].filter(getAvailability).length;
}

const styles = StyleSheet.create({
  dot: {
    position: 'absolute',
    end: -1,
    bottom: -1,
    width: 15,
    height: 15,
    borderRadius: 8,
    borderWidth: 2,
  },
});
