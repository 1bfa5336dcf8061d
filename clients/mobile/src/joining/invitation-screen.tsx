/** Opens an invitation for a user who is signed in. */
import { ClientError } from '@parley/sdk';
import {
  formatInvitation,
  getInvitationName,
  getInvitedGroupId,
  hasAgreedToJoin,
  parseInvitation,
} from '@parley/sdk/internal';
import { useClient, useConnection, useInfo, useMe } from '@parley/sdk/react';
import { useCallback, useEffect, useState } from 'react';
import { useServerInfo } from '../account/server-info.ts';
import { useAccountActions, useSession } from '../account/session-context.ts';
import { useHasEncryptedChats } from '../encryption/use-encryption.ts';
import { strings } from '../i18n/strings.ts';
import { Hero } from '../account/hero.tsx';
import { openChat, type ScreenProps, useRoutes } from '../routes.ts';
import { SignOutSheet } from './sign-out-sheet.tsx';
import { Button, Field } from '../ui/controls.tsx';
import { describeError, useAction } from '../ui/errors.ts';
import { EmptyState, ErrorText, Form, Header, Screen, Spinner } from '../ui/screen.tsx';
import { useRequest } from '../ui/use-request.ts';
import { holdInvitation } from '../account/incoming-links.ts';
import { clearPendingJoin, loadPendingJoin } from '../account/pending-join.ts';
import { ScanButton } from './scan-button.tsx';

export function InvitationScreen({ navigation, route }: ScreenProps<'invitation'>) {
  const { url } = useSession();
  const text = route.params?.link ?? '';
  const invitation = parseInvitation(text, url);
  const link = formatInvitation(invitation ?? {});
  const body =
    invitation?.url === undefined ? (
      <LinkForm
        key={text}
        rejected={text}
        onLink={(next) => navigation.setParams({ link: next })}
      />
    ) : invitation.url !== url ? (
      <SwitchAccount
        link={link}
        url={invitation.url}
        text={strings.otherServer(new URL(url).host)}
      />
    ) : invitation.groupCode === undefined ? (
      <SwitchAccount link={link} url={url} text={strings.alreadySignedIn} />
    ) : (
      <JoinGroup key={text} link={link} code={invitation.groupCode} />
    );
  return (
    <Screen>
      <Header title={strings.invitation} onBack={() => navigation.goBack()} />
      {body}
    </Screen>
  );
}

function LinkForm({ rejected, onLink }: { rejected: string; onLink: (link: string) => void }) {
  const { url } = useSession();
  const [text, setText] = useState(rejected);
  const [isRejected, setRejected] = useState(rejected !== '');
  const open = (input: string): void => {
    if (parseInvitation(input, url)) onLink(input);
    else setRejected(true);
  };
  return (
    <Form>
      <Field
        label={strings.linkOrCode}
        inputMode="url"
        value={text}
        onChangeText={setText}
        onSubmitEditing={() => open(text)}
      />
      <ErrorText text={isRejected ? strings.notAnInvitation : undefined} />
      <Button label={strings.continue} kind="primary" onPress={() => open(text)} />
      <ScanButton onScan={open} />
    </Form>
  );
}

/** The app holds one account at a time. It does not contact the other server before the user signs out. */
function SwitchAccount({ link, url, text }: { link: string; url: string; text: string }) {
  const [isConfirming, setConfirming] = useState(false);
  return (
    <EmptyState title={strings.invitationTo(new URL(url).host)} text={text}>
      <Button label={strings.signOutToAccept} onPress={() => setConfirming(true)} />
      {isConfirming && (
        <SignOutSheet
          onSignOut={() => holdInvitation(link, true)}
          onClose={() => setConfirming(false)}
        />
      )}
    </EmptyState>
  );
}

function JoinGroup({ link, code }: { link: string; code: string }) {
  const { url } = useSession();
  const { auth } = useAccountActions();
  const client = useClient();
  const navigation = useRoutes();
  const server = useServerInfo();
  const hasChats = useHasEncryptedChats();
  const me = useMe();
  const isGuest = me.kind === 'guest';
  const isLive = useConnection().phase === 'live';
  const pending = useRequest(useCallback(() => loadPendingJoin(url), [url]));
  const isPending = pending.value?.code === code;
  const isAccepted = hasAgreedToJoin(pending.value, code, me.username);
  const { run, isBusy, error } = useAction(describeJoinError);
  const preview = useRequest(useCallback(() => auth.invitation(code), [auth, code]));
  const id = getInvitedGroupId(code);
  const { kind, role } = useInfo(client.conversation(id));
  const isMember = kind === 'group' && role !== undefined;
  // The membership can arrive before the response to the join, and the user may have left by then.
  const open = (): void => {
    if (navigation.isFocused()) openChat(navigation, { conversationId: id });
  };
  const join = (): void => run(() => client.join(code).then(open));
  // Leaving the screen, for the group or for the list, ends the pending join. Closing the app does not.
  useEffect(
    () => (isPending ? navigation.addListener('beforeRemove', clearPendingJoin) : undefined),
    [isPending],
  );
  useEffect(() => {
    if (!pending.isCurrent) return;
    if (isMember) open();
    else if (isAccepted && isLive && !isGuest && preview.value) join();
  }, [pending.isCurrent, isMember, isAccepted, isLive, preview.value]);

  if (preview.errorText !== undefined)
    return (
      <EmptyState title={strings.invitationFailed} text={preview.errorText}>
        <Button label={strings.tryAgain} onPress={preview.reload} />
      </EmptyState>
    );
  if (preview.value === undefined || (isGuest && isAccepted)) return <Spinner />;
  if (isGuest) return <SwitchAccount link={link} url={url} text={strings.guestNote} />;
  const { memberCount, encrypted, pictureUrl } = preview.value;
  const name =
    getInvitationName(preview.value, server, hasChats) ||
    (encrypted ? strings.encrypted : strings.conversation);
  return (
    <Form>
      <Hero
        {...{ id, name, pictureUrl }}
        title={name}
        lines={[new URL(url).host, strings.invitedTo(memberCount, server?.isTeam === true)]}
      />
      <ErrorText text={error} />
      <Button label={strings.join} kind="primary" isBusy={isBusy} onPress={join} />
    </Form>
  );
}

/** The account that lacks keys is the user's own. */
function describeJoinError(error: unknown): string {
  const lacksKeys = error instanceof ClientError && error.reason === 'KEYS_EXHAUSTED';
  return lacksKeys ? strings.ownKeysPending : describeError(error);
}
