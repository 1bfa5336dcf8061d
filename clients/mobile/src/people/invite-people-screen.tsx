/** Offers the way to invite someone that the server's sign-up policy allows. */
import { ClientError } from '@parley/sdk';
import type { Auth } from '@parley/sdk/auth';
import { formatSignupLink, useIsAdmin } from '@parley/sdk/internal';
import { setStringAsync } from 'expo-clipboard';
import { useCallback, useState } from 'react';
import { Share } from 'react-native';
import { fetchServer } from '../account/find-server.ts';
import { useAccountActions, useSession } from '../account/session-context.ts';
import { strings } from '../i18n/strings.ts';
import { Reauthenticate } from '../joining/reauthenticate.tsx';
import type { ScreenProps } from '../routes.ts';
import { Button, Label } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { QrCode } from '../ui/qr-code.tsx';
import { ErrorText, Form, Header, Screen, Spinner } from '../ui/screen.tsx';
import { showToast } from '../ui/toast.tsx';
import { useRequest } from '../ui/use-request.ts';

const CREATE_INVITE = '/parley.admin.v1.AdminService/CreateInvite';
/** The message `signupLinkTerms` states these values. */
const TERMS = { uses: 10, ttlMs: 7 * 86_400_000 };
const CENTERED = { textAlign: 'center' } as const;

export function InvitePeopleScreen({ navigation }: ScreenProps<'invitePeople'>) {
  const { url } = useSession();
  const isAdmin = useIsAdmin(useAccountActions().auth);
  // An admin can change the policy at any time, so the stored copy may be outdated.
  const server = useRequest(useCallback(() => fetchServer(url), [url]));
  const mode = server.value?.policy.mode;
  return (
    <Screen>
      <Header title={strings.invitePeople} onBack={navigation.goBack} />
      <Form>
        {mode === 'open' && <SignupLink link={formatSignupLink(`${url}/`)} />}
        {mode === 'invite' && (isAdmin ? <Invitation /> : <Label>{strings.invitedOnly}</Label>)}
        {mode === 'closed' && <Label>{strings.adminCreatesAccounts}</Label>}
        {mode === undefined && server.errorText === undefined && <Spinner />}
        <ErrorText text={server.errorText} />
        {server.errorText !== undefined && (
          <Button label={strings.tryAgain} onPress={server.reload} />
        )}
      </Form>
    </Screen>
  );
}

function Invitation() {
  const { url } = useSession();
  const { auth } = useAccountActions();
  const [link, setLink] = useState<string>();
  const [needsSignIn, setNeedsSignIn] = useState(false);
  const { run, isBusy, error } = useAction();
  const create = async (as: Auth): Promise<void> => {
    const { code } = (await as.askSignedIn('POST', CREATE_INVITE, TERMS)) as { code: string };
    setLink(formatSignupLink(`${url}/`, code));
  };
  const start = (): Promise<void> =>
    create(auth).catch((thrown: unknown) => {
      if (!(thrown instanceof ClientError && thrown.reason === 'STEP_UP_REQUIRED')) throw thrown;
      setNeedsSignIn(true);
    });
  if (link !== undefined)
    return (
      <>
        <SignupLink link={link} />
        <Label size="small" color="muted" style={CENTERED}>
          {strings.signupLinkTerms}
        </Label>
      </>
    );
  if (needsSignIn) return <Reauthenticate request={create} />;
  return (
    <>
      <Label>{strings.signupLinkTerms}</Label>
      <ErrorText text={error} />
      <Button
        kind="primary"
        label={strings.createInvitation}
        isBusy={isBusy}
        onPress={() => run(start)}
      />
    </>
  );
}

function SignupLink({ link }: { link: string }) {
  const { run, error } = useAction();
  const copy = async (): Promise<void> => {
    if (await setStringAsync(link)) showToast(strings.copied);
  };
  return (
    <>
      <Label style={CENTERED}>{strings.anyoneCanSignUp}</Label>
      <QrCode text={link} label={strings.inviteQrCode} />
      <Label selectable color="muted" style={[CENTERED, { writingDirection: 'ltr' }]}>
        {link}
      </Label>
      <ErrorText text={error} />
      <Button
        kind="primary"
        label={strings.shareInvite}
        onPress={() => run(() => Share.share({ message: link }), 'share')}
      />
      <Button label={strings.copyInvite} onPress={() => run(copy, 'copy')} />
    </>
  );
}
