/** Everything shown before sign-in: the form, an invitation, and additional sign-in steps. */
import type { User } from '@parley/sdk';
import type { Auth, SignUp, WantedStep } from '@parley/sdk/auth';
import { lazy, type ReactNode, Suspense, useEffect, useState } from 'react';
import { Splash } from '../art/splash.tsx';
import { loadRareStrings, loadChatStrings } from '../i18n/strings.ts';
import type { SignInValues } from './form-validation.ts';
import { parseJoinCode, leaveJoinPage } from './join-link.ts';
import { saveUsername, readUsername } from './session-store.ts';
import { handleSignIn } from './sign-in-result.ts';
import { leaveResetPage, parseResetTicket } from './reset-link.ts';
import { SignIn } from './sign-in.tsx';
import {
  fetchSignupPolicy,
  readInviteParam,
  type SignupPolicy,
  readUsernameParam,
} from './signup-policy.ts';

const InvitePage = lazy(async () => {
  const [screen] = await Promise.all([import('./invite-page.tsx'), loadAuthStrings()]);
  return { default: screen.InvitePage };
});
const NextStep = lazy(async () => {
  const [screen] = await Promise.all([import('./next-step.tsx'), loadAuthStrings()]);
  return { default: screen.NextStep };
});
const ForgotPassword = lazy(async () => {
  const [screen] = await Promise.all([import('./forgot-password.tsx'), loadAuthStrings()]);
  return { default: screen.ForgotPassword };
});
const NewPassword = lazy(async () => {
  const [screen] = await Promise.all([import('./forgot-password.tsx'), loadAuthStrings()]);
  return { default: screen.NewPassword };
});

async function loadAuthStrings(): Promise<void> {
  await Promise.all([loadChatStrings(), loadRareStrings()]);
}

interface AuthGateProps {
  readonly auth: Auth;
  /** Explains why a previously signed-in user is back on this page. */
  readonly notice: string | undefined;
  readonly onSignedIn: (user: User) => void;
}

type Screen =
  | { readonly is: 'form' | 'forgotten' }
  | { readonly is: 'invited'; readonly code: string }
  | { readonly is: 'step'; readonly step: WantedStep }
  | { readonly is: 'new-password'; readonly ticket: string };

export function AuthGate({ auth, notice, onSignedIn }: AuthGateProps): ReactNode {
  const terms = useSignupPolicy();
  const [screen, setScreen] = useState<Screen>(getInitialScreen);
  if (terms === undefined) return <Splash />;
  const onBack = (): void => {
    leaveResetPage();
    setScreen({ is: 'form' });
  };
  const enter = (user: User): void => {
    leaveResetPage();
    clearUsedInvitation();
    if (user.username !== undefined) saveUsername(user.username);
    onSignedIn(user);
  };
  const onNextStep = (step: WantedStep): void => {
    leaveResetPage();
    setScreen({ is: 'step', step });
  };
  if (screen.is === 'form')
    return (
      <SignIn
        auth={auth}
        notice={notice}
        username={readUsernameParam(location.search) ?? readUsername()}
        terms={terms}
        invite={readInviteParam(location.search)}
        isAwaited={readUsernameParam(location.search) !== undefined}
        onSignedIn={enter}
        forgotten={() => setScreen({ is: 'forgotten' })}
        onSubmit={(entry) => handleSignIn(authenticate(auth, entry), enter, onNextStep)}
      />
    );
  return (
    <Suspense fallback={<Splash />}>
      {screen.is === 'invited' && (
        <InvitePage
          auth={auth}
          code={screen.code}
          hasGuests={terms.hasGuests}
          onUseAccount={onBack}
          onJoined={(guest) => {
            leaveJoinPage();
            onSignedIn(guest);
          }}
        />
      )}
      {screen.is === 'step' && (
        <NextStep
          key={screen.step.ticket}
          {...{ auth, step: screen.step, onSignedIn: enter, onNextStep, onBack }}
        />
      )}
      {screen.is === 'forgotten' && (
        <ForgotPassword auth={auth} username={readUsername()} onBack={onBack} />
      )}
      {screen.is === 'new-password' && (
        <NewPassword {...{ auth, ticket: screen.ticket, onSignedIn: enter, onNextStep, onBack }} />
      )}
    </Suspense>
  );
}

function getInitialScreen(): Screen {
  const ticket = parseResetTicket(location);
  if (ticket !== undefined) return { is: 'new-password', ticket };
  const code = parseJoinCode(location.pathname);
  return code === undefined ? { is: 'form' } : { is: 'invited', code };
}

function authenticate(auth: Auth, entry: SignInValues): Promise<User> {
  const { username, password } = entry;
  return entry.mode === 'sign-up'
    ? auth.signUp(toSignUp(entry))
    : auth.logIn({ username, password });
}

/** Removes a used invitation from the URL and the browser history. */
function clearUsedInvitation(): void {
  if (readInviteParam(location.search) !== undefined)
    history.replaceState(null, '', location.pathname + location.hash);
}

function toSignUp({ username, password, displayName, inviteCode, email }: SignInValues): SignUp {
  return {
    username,
    password,
    ...(displayName === '' ? {} : { displayName }),
    ...(inviteCode === undefined ? {} : { inviteCode }),
    ...(email === undefined ? {} : { email, language: document.documentElement.lang }),
  };
}

/** Returns undefined until the server has responded. */
function useSignupPolicy(): SignupPolicy | undefined {
  const [terms, setTerms] = useState<SignupPolicy | undefined>(undefined);
  useEffect(() => {
    let isGone = false;
    void fetchSignupPolicy().then((fetched) => !isGone && setTerms(fetched));
    return () => {
      isGone = true;
    };
  }, []);
  return terms;
}
