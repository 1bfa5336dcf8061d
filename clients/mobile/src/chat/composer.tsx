/** The message field, with the quoted message and the attached photo. */
import type { Conversation, MessageRow, Row } from '@parley/sdk';
import { useDraft } from '@parley/sdk/react';
import { useState } from 'react';
import { Image, Platform, StyleSheet, TextInput, View } from 'react-native';
import { type PickedPhoto, pickPhoto } from '../photos/pick-photo.ts';
import { useName } from '../account/avatar.tsx';
import { useSession } from '../account/session-context.ts';
import { IconButton } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { Banner } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { QuoteView } from './bubble.tsx';
import { summarizeRow } from './content.ts';
import { strings } from '../i18n/strings.ts';

interface ComposerProps {
  readonly conversation: Conversation;
  readonly rows: readonly Row[];
  readonly onSent: () => void;
}

export function Composer({ conversation, rows, onSent }: ComposerProps) {
  const colors = useColors();
  const [draft, setDraft] = useDraft(conversation);
  // A native field loses its cursor position unless its value changes synchronously.
  const [typed, setTyped] = useState<string>();
  const text = typed ?? draft.text;
  const [photo, setPhoto] = useState<PickedPhoto>();
  const { replyTo } = draft;
  const body = text.trim();
  const canSend = body !== '' || photo !== undefined;
  const { files } = useSession();
  const pick = useAction(async () => setPhoto((files && (await pickPhoto(files))) ?? photo));
  const send = useAction(async () => {
    conversation.send(body === '' ? {} : { text: { body } }, {
      ...(replyTo && { replyTo }),
      ...(photo && { files: [photo.file] }),
    });
    setTyped('');
    setPhoto(undefined);
    onSent();
  });
  const change = (next: string): void => {
    setTyped(next);
    setDraft({ ...draft, text: next });
    if (next !== '') conversation.setTyping();
  };
  return (
    <>
      {pick.error !== undefined && <Banner text={strings.badPhoto} />}
      {send.error !== undefined && <Banner text={send.error} />}
      {replyTo !== undefined && (
        <ReplyBar rows={rows} replyTo={replyTo} onCancel={() => setDraft({ text })} />
      )}
      {photo && (
        <View style={styles.attachment}>
          <Image source={{ uri: photo.uri }} style={styles.thumbnail} />
          <IconButton
            icon="close"
            label={strings.removePhoto}
            onPress={() => setPhoto(undefined)}
          />
        </View>
      )}
      <View style={styles.bar}>
        <IconButton
          icon={pick.isBusy ? 'clock' : 'photo'}
          label={strings.addPhoto}
          onPress={pick.run}
        />
        <TextInput
          aria-label={strings.message}
          placeholder={strings.message}
          placeholderTextColor={colors.muted}
          multiline
          {...(Platform.OS === 'web' && { rows: 1 })}
          value={text}
          onChangeText={change}
          style={[styles.input, { color: colors.text, backgroundColor: colors.field }]}
        />
        {canSend && (
          <IconButton icon="send" label={strings.send} kind="primary" onPress={send.run} />
        )}
      </View>
    </>
  );
}

function ReplyBar({
  rows,
  replyTo,
  onCancel,
}: {
  rows: readonly Row[];
  replyTo: string;
  onCancel: () => void;
}) {
  const quoted = rows.find((row): row is MessageRow => row.is === 'message' && row.key === replyTo);
  const name = useName(quoted?.sender);
  return (
    <View style={styles.attachment}>
      <View style={{ flex: 1 }}>
        <QuoteView
          title={quoted ? strings.replyingTo(name) : strings.replying}
          text={quoted ? summarizeRow(quoted) : strings.anEarlierMessage}
        />
      </View>
      <IconButton icon="close" label={strings.cancelReply} onPress={onCancel} />
    </View>
  );
}

const styles = StyleSheet.create({
  bar: { flexDirection: 'row', alignItems: 'flex-end', gap: 6, padding: 8 },
  input: {
    flex: 1,
    minHeight: 44,
    maxHeight: 140,
    paddingHorizontal: 16,
    paddingTop: 12,
    paddingBottom: 12,
    borderRadius: 22,
    fontSize: 16,
  },
  attachment: {
    flexDirection: 'row',
    alignItems: 'center',
    paddingStart: 16,
    paddingEnd: 8,
    paddingTop: 8,
  },
  thumbnail: { width: 72, height: 72, borderRadius: 12 },
});
