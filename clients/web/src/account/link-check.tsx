/** Checks the invitation in the page's URL before the sign-up form appears, and explains a link that has ended. */
import { type ReactNode, useEffect, useEffectEvent, useState } from 'react';
import { Splash } from '../art/splash.tsx';
import { strings } from '../i18n/strings.ts';
import { AuthForm } from './auth-form.tsx';
import {
  checkInvite,
  type EndedInvite,
  readInviteParam,
  readUsernameParam,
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
    const { origin, search } = location;
    void checkInvite(origin, readInviteParam(search) ?? '', readUsernameParam(search)).then(
      (ended) => (ended === undefined ? showForm() : setState(ended)),
    );
  }, []);
  if (state === undefined) return <Splash />;
  const leave = (search: string): void => {
    history.replaceState(null, '', location.pathname + search + location.hash);
    onDone();
  };
  // An imported user must not be led to a second account.
  const canSignUp = terms.mode === 'open' && readUsernameParam(location.search) === undefined;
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
