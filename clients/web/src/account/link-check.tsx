/** Checks the invitation in the page's URL before the sign-up form appears, and explains a link that has ended. */
import { type ReactNode, useEffect, useEffectEvent, useState } from 'react';
import { Splash } from '../art/splash.tsx';
import { strings } from '../i18n/strings.ts';
import { AuthForm } from './auth-form.tsx';
import { readPageInvitation } from './join-link.ts';
import {
  checkInvite,
  type EndedInvite,
  formatInvitation,
  parseInvitation,
  type SignupPolicy,
} from '@parley/sdk/internal';

export function LinkCheck({
  terms,
  onDone,
}: {
  readonly terms: SignupPolicy;
  readonly onDone: () => void;
}): ReactNode {
  const [state, setState] = useState<EndedInvite>();
  const showForm = useEffectEvent(onDone);
  useEffect(() => {
    // A mail program can add punctuation to the link.
    const invitation = parseInvitation(`${location.origin}${location.pathname}${location.search}#`);
    if (invitation?.url === location.origin)
      history.replaceState(null, '', formatInvitation(invitation) + location.hash);
    const { inviteCode = '', username } = readPageInvitation() ?? {};
    void checkInvite(location.origin, inviteCode, username).then((ended) =>
      ended === undefined ? showForm() : setState(ended),
    );
  }, []);
  if (state === undefined) return <Splash />;
  const leave = (search: string): void => {
    history.replaceState(null, '', location.pathname + search + location.hash);
    onDone();
  };
  // An imported user must not be led to a second account.
  const canSignUp = terms.mode === 'open' && readPageInvitation()?.username === undefined;
  return (
    <AuthForm
      title={strings.endedInvite[state]}
      text={canSignUp ? strings.signUpWithoutInvite : strings.askForNewInvite}
      act={canSignUp ? strings.createAnAccount : strings.signIn}
      submit={async () => leave(canSignUp ? '?signup' : '')}
      {...(canSignUp && { onBack: () => leave('') })}
    />
  );
}
