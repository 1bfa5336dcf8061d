/** Names and profile pictures. */
import type { User } from '@parley/sdk';
import { usePerson } from '@parley/sdk/react';
import { Image, StyleSheet, Text, View } from 'react-native';
import { useSession } from './session-context.ts';
import { useIsDark } from '../ui/theme.ts';
import { strings } from '../i18n/strings.ts';

interface AvatarProps {
  readonly id: string;
  readonly name: string;
  readonly peer?: string | undefined;
  readonly picture?: string | undefined;
  /** Replaces `picture` for a group that the user has not joined. */
  readonly pictureUrl?: string | undefined;
  readonly size?: number;
}

const COLORS = ['#0a6670', '#3558b8', '#7a45a8', '#a8386b', '#a34d12', '#2f7035'];
/** The same hues, for text on a dark background. */
const PALE_COLORS = ['#63cbd0', '#9db7ff', '#cfa8f5', '#f79cc4', '#f5ad78', '#8ed394'];

function findHue(id: string): number {
  return Array.from(id).reduce((sum, each) => sum + each.charCodeAt(0), 0) % COLORS.length;
}

/** The color of a user's name, which matches their avatar. */
export function useNameColor(userId: string): string | undefined {
  return (useIsDark() ? PALE_COLORS : COLORS)[findHue(userId)];
}

export function Avatar({ id, name, peer, picture, pictureUrl, size = 52 }: AvatarProps) {
  const { url } = useSession();
  const mediaId = usePerson(peer)?.pictureMediaId ?? picture;
  const uri = pictureUrl
    ? new URL(pictureUrl, url).href
    : mediaId && `${url}/v1/pictures/${mediaId}`;
  const initials = name
    .split(/\s+/, 2)
    .map((word) => Array.from(word)[0])
    .join('')
    .toUpperCase();
  return (
    <View
      aria-hidden
      style={[
        styles.circle,
        { width: size, height: size, backgroundColor: COLORS[findHue(peer ?? id)] },
      ]}
    >
      <Text allowFontScaling={false} style={[styles.initials, { fontSize: size * 0.38 }]}>
        {initials}
      </Text>
      {uri ? <Image source={{ uri }} style={StyleSheet.absoluteFill} /> : null}
    </View>
  );
}

export function getName(user: User | undefined): string {
  return user?.kind === 'deleted'
    ? strings.deletedAccount
    : user?.displayName || user?.username || strings.someone;
}

export function useName(userId: string | undefined): string {
  return getName(usePerson(userId || undefined));
}

const styles = StyleSheet.create({
  circle: { borderRadius: 999, overflow: 'hidden', alignItems: 'center', justifyContent: 'center' },
  initials: { color: '#ffffff', fontWeight: '600' },
});
