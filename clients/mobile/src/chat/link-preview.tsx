/** The message includes the preview's image, so the site is contacted only if the user opens the link. */
import type { LinkCard } from '@parley/sdk';
import { toSafeHref } from '@parley/sdk/markup';
import { useConnection } from '@parley/sdk/react';
import { useCallback, useContext } from 'react';
import { Image, Pressable, StyleSheet, View } from 'react-native';
import { useSession } from '../account/session-context.ts';
import { Label } from '../ui/controls.tsx';
import { useColors } from '../ui/theme.ts';
import { useRequest } from '../ui/use-request.ts';
import { LinkContext } from './links.tsx';

interface LinkPreviewProps {
  readonly card: LinkCard;
  readonly conversationId: string;
  readonly sequence: number | undefined;
  readonly onLongPress: () => void;
}

export function LinkPreview({ card, conversationId, sequence, onLongPress }: LinkPreviewProps) {
  const { inset } = useColors();
  const { files } = useSession();
  const openLink = useContext(LinkContext);
  const isLive = useConnection().phase === 'live';
  const { picture } = card;
  const load = useCallback(
    async () =>
      picture && sequence ? files?.thumbnail(picture, { conversationId, sequence }) : undefined,
    [picture?.mediaId, sequence, isLive],
  );
  const uri = useRequest(load).value;
  const href = toSafeHref(card.url);
  if (href === undefined) return null;
  return (
    <Pressable
      role="link"
      onPress={() => openLink(href)}
      onLongPress={onLongPress}
      style={[styles.card, { backgroundColor: inset }]}
    >
      {picture && uri && <Image source={{ uri }} style={styles.picture} />}
      <View style={{ flex: 1 }}>
        <Label size="small" numberOfLines={2} style={{ fontWeight: '600' }}>
          {card.title}
        </Label>
        {card.description ? (
          <Label size="small" numberOfLines={2}>
            {card.description}
          </Label>
        ) : null}
        <Label size="small" color="muted">
          {new URL(href).host}
        </Label>
      </View>
    </Pressable>
  );
}

const styles = StyleSheet.create({
  card: {
    flexDirection: 'row',
    gap: 8,
    width: 260,
    maxWidth: '100%',
    marginVertical: 4,
    padding: 8,
    borderRadius: 10,
  },
  picture: { width: 56, height: 56, borderRadius: 6 },
});
