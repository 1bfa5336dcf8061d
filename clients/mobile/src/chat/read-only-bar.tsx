/** Replaces the composer. It says why the user cannot send, and offers the remedy if there is one. */
import { type Conversation, type Info, joinChannel } from '@parley/sdk';
import { useClient, useInfo } from '@parley/sdk/react';
import { StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { useRoutes } from '../routes.ts';
import { Button, Label } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { ErrorText } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { describeGroupError, describeRejection } from '../ui/group-errors.ts';

export function ReadOnlyBar({ conversation }: { conversation: Conversation }) {
  const client = useClient();
  const navigation = useRoutes();
  const info = useInfo(conversation);
  const { id, peer, failed } = info;
  if (failed !== undefined) {
    const text = `${strings.groupNotMade} ${describeRejection(failed, info.failedMetadata)}`;
    const discard = (): Promise<void> =>
      conversation.members.leave().then(() => navigation.popToTop());
    // The SDK keeps trying until every member has keys.
    return (
      <ActionBar
        text={text}
        action={failed === 'KEYS_EXHAUSTED' ? undefined : [strings.discard, discard]}
      />
    );
  }
  if (info.blocked && peer !== undefined)
    return (
      <ActionBar
        text={strings.youBlock}
        action={[strings.unblock, () => client.people.setContact(peer, 'none')]}
      />
    );
  if (info.channel && info.role === undefined && !info.archivedForAll && !info.deleted)
    return (
      <ActionBar
        text={strings.joinChannelNote}
        action={[strings.joinChannel, () => joinChannel(client, id)]}
      />
    );
  return <ActionBar text={describeReadOnly(info)} />;
}

function describeReadOnly({ closed, deleted, archivedForAll, role }: Info): string {
  if (deleted) return strings.conversationDeleted;
  if (closed || archivedForAll) return strings.thisConversationIsReadOnly;
  return role === undefined ? strings.notMemberNote : strings.onlyAdminsWrite;
}

interface ActionBarProps {
  readonly text: string;
  readonly action?: readonly [label: string, work: () => Promise<unknown>] | undefined;
}

export function ActionBar({ text, action }: ActionBarProps) {
  const { run, isBusy, error } = useAction(describeGroupError);
  return (
    <View style={[styles.bar, { borderColor: useColors().border }]}>
      <Label color="muted" style={{ textAlign: 'center' }}>
        {text}
      </Label>
      <ErrorText text={error} />
      {action && (
        <Button kind="primary" label={action[0]} isBusy={isBusy} onPress={() => run(action[1])} />
      )}
    </View>
  );
}

const styles = StyleSheet.create({
  bar: { padding: 16, gap: 10, borderTopWidth: StyleSheet.hairlineWidth },
});
