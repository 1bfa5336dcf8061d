/** Signs in to one server: with an account, with a new account, by single sign-on or as a guest. */
import { type Entered, signInWays } from '@parley/sdk/auth';
import {
  EMAIL,
  extractInviteCode,
  getEmailCheck,
  handleSignIn,
  invitesOtherAccount,
  type SignInStep,
  suggestUsername,
  USERNAME,
} from '@parley/sdk/internal';
import { useRef, useState } from 'react';
import type { TextInputProps } from 'react-native';
import { language, strings } from '../i18n/strings.ts';
import { Button, Field } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { Banner } from '../ui/screen.tsx';
import { showToast } from '../ui/toast.tsx';
import { holdInvitation } from './incoming-links.ts';
import { CodeStep, ForgotPassword, RecoveryCodes } from './next-steps.tsx';
import type { Destination } from './open-server.ts';
import { signInWithProvider } from './provider.ts';
import { describeSignInError } from './sign-in-errors.ts';
import { Step } from './step.tsx';

type Mode = 'sign-in' | 'sign-up' | 'guest';
type Values = Record<'displayName' | 'username' | 'password' | 'email' | 'inviteCode', string>;
type Next =
  | SignInStep
  | { readonly wants: 'reset' }
  | { readonly wants: 'recovery-codes'; readonly user: Entered; readonly codes: readonly string[] }
  | { readonly wants: 'own-email'; readonly ticket: string; readonly email: string };

export function SignIn(props: Destination & { onBack: () => void; onDone: () => void }) {
  const { server, auth, link, group, problem } = props;
  const { url, policy } = server;
  const canSignUp = policy.mode !== 'closed' || link.inviteCode !== undefined;
  const isNew = canSignUp && (link.isInvitation || policy.isFirst);
  const [mode, setMode] = useState<Mode>(isNew ? 'sign-up' : 'sign-in');
  const [next, setNext] = useState<Next>();
  const [values, setValues] = useState<Values>({
    displayName: '',
    username: link.username ?? '',
    password: '',
    email: link.email ?? '',
    inviteCode: link.inviteCode ?? '',
  });
  const action = useAction(describeSignInError);
  // This address is verified after the account exists, so that a lost email cannot prevent the sign-up.
  const optionalEmail = useRef('');
  const isImported = link.username !== undefined && link.inviteCode !== undefined;
  const inviteCode = extractInviteCode(values.inviteCode);
  const emailCheck = isImported ? undefined : getEmailCheck(policy, inviteCode !== '', link.email);

  const finish = (): void => {
    if (group) holdInvitation(`${url}/join/${group.code}`, true);
    props.onDone();
  };
  const enter = async ({ recoveryCodes: codes, ...user }: Entered): Promise<void> => {
    if (codes !== undefined) return setNext({ wants: 'recovery-codes', user, codes });
    if (invitesOtherAccount(link.inviteCode, user.userId)) showToast(strings.otherAccount);
    const email = optionalEmail.current;
    const ticket =
      email &&
      (await signInWays(auth)
        .setEmail({ email, password: values.password, language })
        .catch(() => showToast(strings.codeNotSent)));
    if (ticket) setNext({ wants: 'own-email', ticket, email });
    else finish();
  };
  const proceed = (work: Promise<Entered | undefined>): Promise<void> =>
    handleSignIn(work, (user) => user && enter(user), setNext);
  const authenticate = (): Promise<Entered> => {
    const { password } = values;
    const username = values.username.trim().toLowerCase();
    const [displayName, email] = [values.displayName.trim(), values.email.trim()];
    if (mode === 'guest' && group) {
      if (displayName === '') throw new Error(strings.nameMissing);
      return auth.joinAsGuest({ invitation: group.code, displayName });
    }
    if (mode === 'sign-in') {
      if (username === '' || password === '') throw new Error(strings.credentialsMissing);
      return auth.logIn({ username, password });
    }
    if (!USERNAME.test(username)) throw new Error(strings.badUsername);
    if (email !== '' && !EMAIL.test(email)) throw new Error(strings.badEmail);
    if (password === '') throw new Error(strings.reasons['WEAK_PASSWORD']);
    if (emailCheck === undefined && !isImported) optionalEmail.current = email;
    return auth.signUp({
      username,
      password,
      ...(displayName && { displayName }),
      ...(inviteCode && { inviteCode }),
      ...(emailCheck && email && { email, language }),
    });
  };
  const start = (signIn: () => Promise<Entered | undefined>): void =>
    action.run(() => {
      optionalEmail.current = '';
      return proceed(signIn());
    });
  const show = (other: Mode): void => {
    action.setError(undefined);
    setNext(undefined);
    setMode(other);
  };

  const onBack = (): void => setNext(undefined);
  if (next?.wants === 'reset')
    return <ForgotPassword {...{ auth, server, onBack }} username={values.username} />;
  if (next?.wants === 'recovery-codes')
    return <RecoveryCodes codes={next.codes} onDone={() => enter(next.user)} />;
  if (next?.wants === 'approval')
    return (
      <Step
        title={strings.waitingForApproval}
        url={url}
        hint={strings.approvalWaiting}
        submit={strings.backToSignIn}
        onSubmit={() => show('sign-in')}
        onBack={() => show('sign-in')}
      />
    );
  if (next?.wants === 'own-email')
    return (
      <CodeStep
        url={url}
        step={{ ...next, wants: 'email-code' }}
        onCode={(code) => signInWays(auth).confirmEmail({ ticket: next.ticket, code }).then(finish)}
        onBack={finish}
        footer={<Button label={strings.skipEmail} onPress={finish} />}
      />
    );
  if (next !== undefined)
    return (
      <CodeStep
        key={next.ticket}
        {...{ url, onBack }}
        step={next}
        onCode={(code) => proceed(auth.continueSignIn({ ticket: next.ticket, code }))}
      />
    );

  const name = server.name || 'Parley';
  const hasForm = policy.passwords || mode === 'guest';
  const isSignUp = hasForm && mode === 'sign-up';
  const submit = (): void => start(authenticate);
  const openProvider = (): void => start(() => signInWithProvider(auth, url, inviteCode));
  const providerLabel = policy.provider ? strings.signInWith(policy.provider) : strings.signInSso;
  const labels = {
    'sign-in': strings.signIn,
    'sign-up': isImported ? strings.setPassword : strings.createAccount,
    guest: strings.joinAsGuest,
  };
  const field = (key: keyof Values, label: string, more: TextInputProps & { note?: string }) => (
    <Field
      label={label}
      value={values[key]}
      onChangeText={(text) => setValues((now) => changeValue(now, key, text))}
      {...more}
    />
  );
  const emailNote =
    emailCheck === 'domains'
      ? strings.emailOf(policy.signupDomains.join(', '))
      : strings.emailNotes[emailCheck ?? 'optional'];
  const allowsGuests = group && policy.hasGuests && !group.encrypted && !group.accountsOnly;
  return (
    <Step
      title={group?.name || (isSignUp ? strings.welcomeAboard(name) : strings.signInTitle(name))}
      url={url}
      hint={group && strings.invitedTo(group.memberCount, server.isTeam)}
      action={action}
      submit={hasForm ? labels[mode] : providerLabel}
      onSubmit={hasForm ? submit : openProvider}
      onBack={mode === 'guest' ? () => show(isNew ? 'sign-up' : 'sign-in') : props.onBack}
      footer={
        <>
          {policy.provider !== undefined && policy.passwords && mode !== 'guest' && (
            <Button label={providerLabel} onPress={openProvider} />
          )}
          {hasForm && mode === 'sign-in' && (
            <Button label={strings.forgotPassword} onPress={() => setNext({ wants: 'reset' })} />
          )}
          {hasForm && mode !== 'sign-in' && (
            <Button label={strings.haveAccount} onPress={() => show('sign-in')} />
          )}
          {policy.passwords && canSignUp && mode === 'sign-in' && (
            <Button label={strings.createAnAccount} onPress={() => show('sign-up')} />
          )}
          {allowsGuests && mode !== 'guest' && (
            <Button label={strings.joinAsGuest} onPress={() => show('guest')} />
          )}
          {!canSignUp && mode === 'sign-in' && <Banner text={strings.signupClosed} />}
        </>
      }
    >
      {problem !== undefined && <Banner text={problem} />}
      {isSignUp && policy.hasUnclaimed && !isImported && <Banner text={strings.importNotice} />}
      {isSignUp && policy.check === 'approval' && inviteCode === '' && (
        <Banner text={strings.approvalNotice} />
      )}
      {isSignUp &&
        policy.mode === 'invite' &&
        link.inviteCode === undefined &&
        field('inviteCode', strings.invitationCode, { note: strings.inviteOnlyNotice })}
      {((isSignUp && !isImported) || mode === 'guest') &&
        field('displayName', strings.yourName, {
          autoComplete: 'name',
          autoCapitalize: 'words',
          maxLength: 100,
          ...(mode === 'guest' && { note: strings.guestNote, onSubmitEditing: submit }),
        })}
      {isSignUp &&
        !isImported &&
        (policy.emails || emailCheck !== undefined) &&
        field('email', strings.emailAddress, {
          autoComplete: 'email',
          inputMode: 'email',
          note: emailNote,
        })}
      {policy.passwords && mode !== 'guest' && (
        <>
          {field('username', isSignUp ? strings.username : strings.usernameOrEmailAddress, {
            autoComplete: 'username',
            editable: !(isSignUp && isImported),
          })}
          {field('password', strings.password, {
            autoComplete: isSignUp ? 'new-password' : 'current-password',
            secureTextEntry: true,
            onSubmitEditing: submit,
            ...(isSignUp && { note: strings.passwordNote }),
          })}
        </>
      )}
    </Step>
  );
}

/** The username follows the name until the user edits it. */
function changeValue(values: Values, key: keyof Values, text: string): Values {
  const follows = key === 'displayName' && values.username === suggestUsername(values.displayName);
  return { ...values, [key]: text, ...(follows && { username: suggestUsername(text) }) };
}
