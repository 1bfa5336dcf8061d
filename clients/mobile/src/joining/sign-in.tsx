/** Signs in to one server: with an account, with a new account, by single sign-on or as a guest. */
import { ClientError } from '@parley/sdk';
import { type Entered, signInWays } from '@parley/sdk/auth';
import {
  checkInvite,
  EMAIL,
  findFormLink,
  findPastedLink,
  formatInvitation,
  getEmailCheck,
  handleSignIn,
  invitesOtherAccount,
  parseInvitation,
  type SignInStep,
  USERNAME,
} from '@parley/sdk/internal';
import { useEffect, useRef, useState } from 'react';
import { language, strings } from '../i18n/strings.ts';
import { Button } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { showToast } from '../ui/toast.tsx';
import { holdInvitation, listenForInvitations } from '../account/incoming-links.ts';
import { savePendingJoin } from '../account/pending-join.ts';
import { CodeStep, ForgotPassword, RecoveryCodes } from './next-steps.tsx';
import type { Destination } from './open-server.ts';
import { signInWithProvider } from './provider.ts';
import { describeSignInError } from './sign-in-errors.ts';
import { getInitialMode, type Mode, SignInForm, type Values } from './sign-in-form.tsx';
import { Step } from './step.tsx';

type Next =
  | SignInStep
  | { readonly wants: 'reset' }
  | { readonly wants: 'recovery-codes'; readonly user: Entered; readonly codes: readonly string[] }
  | { readonly wants: 'own-email'; readonly ticket: string; readonly email: string };

interface SignInProps extends Destination {
  /** Opens an invitation that the user has entered in the form. */
  readonly onLink: (link: string) => void;
  readonly onBack: () => void;
  readonly onDone: () => void;
}

export function SignIn(props: SignInProps) {
  const { server, auth, link, group } = props;
  const { url, policy } = server;
  const [mode, setMode] = useState(getInitialMode(props));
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
  const entered = parseInvitation(values.inviteCode, url);
  const { inviteCode = '', groupCode = group?.code } = entered?.url === url ? entered : {};
  const emailCheck = isImported ? undefined : getEmailCheck(policy, inviteCode !== '', link.email);
  useLeaveForLink(next, action.isBusy, props.onBack);

  const rememberGroup = async (username: string | undefined): Promise<void> => {
    if (groupCode) await savePendingJoin({ url, code: groupCode, username });
  };
  const finish = (): void => {
    if (groupCode) holdInvitation(formatInvitation({ url, groupCode }));
    props.onDone();
  };
  const enter = async ({ recoveryCodes: codes, ...user }: Entered): Promise<void> => {
    await rememberGroup(user.username);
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
    if (inviteCode === '' && values.inviteCode.trim() !== '')
      throw new Error(entered?.groupCode ? strings.groupLinkOnly : strings.notAnInvitation);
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
  const start = (username: string | undefined, signIn: () => Promise<Entered | undefined>): void =>
    action.run(async () => {
      const other = findFormLink((field) => values[field], link);
      if (other) return props.onLink(other);
      optionalEmail.current = '';
      await rememberGroup(username);
      await proceed(signIn()).catch((error: unknown) => explainRejection(error, url, inviteCode));
    });
  const onEdit = (before: string, text: string): void => {
    // A link that is being typed is not complete yet, and opening a link would discard the password.
    const isPaste = text.length > before.length + 1 && values.password === '' && !action.isBusy;
    const pasted = isPaste && findPastedLink(text, link);
    if (pasted) props.onLink(pasted);
  };
  const show = (other: Mode): void => {
    action.setError(undefined);
    setNext(undefined);
    setMode(other);
  };

  if (next !== undefined)
    return (
      <NextStep
        {...props}
        {...{ next, enter, proceed, finish }}
        username={values.username}
        onRestart={() => show('sign-in')}
        onBack={() => setNext(undefined)}
      />
    );
  return (
    <SignInForm
      {...props}
      {...{ mode, values, inviteCode, isImported, emailCheck, action, setValues, onEdit, show }}
      submit={() => start(values.username.trim().toLowerCase(), authenticate)}
      openProvider={() => start(undefined, () => signInWithProvider(auth, url, inviteCode))}
      onForgot={() => setNext({ wants: 'reset' })}
    />
  );
}

/** A rejected sign-up does not say why its invitation has ended. */
async function explainRejection(error: unknown, url: string, inviteCode: string): Promise<never> {
  const isAboutCode = error instanceof ClientError && error.metadata['field'] === 'inviteCode';
  const ended = isAboutCode && inviteCode !== '' && (await checkInvite(url, inviteCode, undefined));
  throw ended ? new Error(strings.endedInvitation[ended]) : error;
}

/** A link returns to the first screen, unless a sign-in is in progress. In that case, the link waits. */
function useLeaveForLink(next: Next | undefined, isBusy: boolean, onLeave: () => void): void {
  const isIdle = !isBusy && (!next || next.wants === 'reset' || next.wants === 'approval');
  const leave = (link: string): void => {
    holdInvitation(link);
    onLeave();
  };
  useEffect(() => (isIdle ? listenForInvitations(leave) : undefined), [isIdle]);
}

interface NextStepProps extends Destination {
  readonly next: Next;
  readonly username: string;
  readonly enter: (user: Entered) => Promise<void>;
  readonly proceed: (work: Promise<Entered>) => Promise<void>;
  readonly finish: () => void;
  readonly onRestart: () => void;
  readonly onBack: () => void;
}

function NextStep(props: NextStepProps) {
  const { server, auth, next, username, enter, proceed, finish, onRestart, onBack } = props;
  const { url } = server;
  if (next.wants === 'reset') return <ForgotPassword {...{ auth, server, username, onBack }} />;
  if (next.wants === 'recovery-codes')
    return <RecoveryCodes codes={next.codes} onDone={() => enter(next.user)} />;
  if (next.wants === 'approval')
    return (
      <Step
        title={strings.waitingForApproval}
        url={url}
        hint={strings.approvalStates.waiting}
        submit={strings.backToSignIn}
        onSubmit={onRestart}
        onBack={onRestart}
      />
    );
  if (next.wants === 'own-email')
    return (
      <CodeStep
        url={url}
        step={{ ...next, wants: 'email-code' }}
        onCode={(code) => signInWays(auth).confirmEmail({ ticket: next.ticket, code }).then(finish)}
        onBack={finish}
        footer={<Button label={strings.skipEmail} onPress={finish} />}
      />
    );
  return (
    <CodeStep
      key={next.ticket}
      {...{ url, onBack }}
      step={next}
      onCode={(code) => proceed(auth.continueSignIn({ ticket: next.ticket, code }))}
    />
  );
}
