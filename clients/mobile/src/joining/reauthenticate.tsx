/** Signs the user in again for one request that needs a recent sign-in. */
import { ClientError, type User } from '@parley/sdk';
import { type Auth, createAuth, type SecondFactorStep, wantedStep } from '@parley/sdk/auth';
import { useMe } from '@parley/sdk/react';
import { useState } from 'react';
import { useSession } from '../account/session-context.ts';
import { useProof } from '../account/use-proof.ts';
import { strings } from '../i18n/strings.ts';
import { Button, Field, Label } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { ErrorText, Spinner } from '../ui/screen.tsx';
import { signInWithProvider } from './provider.ts';
import { describeSignInError } from './sign-in-errors.ts';

/**
 * `request` gets a separate session that stays in memory and ends afterward. The app's own session must not change,
 * because the user may choose another account at the provider.
 */
export function Reauthenticate({ request }: { request: (auth: Auth) => Promise<void> }) {
  const { url } = useSession();
  const { userId, username = '' } = useMe();
  const proof = useProof();
  const [secret, setSecret] = useState('');
  const [step, setStep] = useState<SecondFactorStep>();
  const { run, isBusy, error } = useAction(describeProofError);
  const usesProvider = proof.value === 'provider' && step === undefined;
  const signIn = (auth: Auth): Promise<User | undefined> => {
    if (step) return auth.continueSignIn({ ticket: step.ticket, code: secret.trim() });
    return usesProvider
      ? signInWithProvider(auth, url)
      : auth.logIn({ username, password: secret });
  };
  const confirm = async (): Promise<void> => {
    if (secret === '' && !usesProvider) return;
    const auth = createAuth({ url });
    try {
      const user = await signIn(auth);
      if (user === undefined) return;
      // The ticket has been used, so another attempt starts with the first step.
      setStep(undefined);
      setSecret('');
      if (user.userId !== userId) throw new Error(strings.differentAccount);
      await request(auth);
    } catch (thrown) {
      const next = wantedStep(thrown);
      if (thrown instanceof ClientError && thrown.reason === 'STEP_EXPIRED') setStep(undefined);
      if (next?.wants !== 'second-factor' || next.setUp) throw thrown;
      setStep(next);
      setSecret('');
    } finally {
      await auth.signOut();
    }
  };
  if (proof.value === undefined)
    return proof.errorText === undefined ? (
      <Spinner />
    ) : (
      <>
        <ErrorText text={proof.errorText} />
        <Button label={strings.tryAgain} onPress={proof.reload} />
      </>
    );
  const firstHint = usesProvider ? strings.confirmWithProvider : strings.confirmWithPassword;
  const codeHint = step?.hasApp ? strings.appCodeHint : strings.passkeyHint;
  return (
    <>
      <Label>{step ? codeHint : firstHint}</Label>
      {!usesProvider && (
        <Field
          key={step?.ticket}
          label={step ? strings.code : strings.password}
          autoComplete={step ? 'one-time-code' : 'current-password'}
          autoFocus
          secureTextEntry={step === undefined}
          value={secret}
          onChangeText={setSecret}
          onSubmitEditing={() => run(confirm)}
        />
      )}
      <ErrorText text={error} />
      <Button
        kind="primary"
        label={strings.continue}
        isBusy={isBusy}
        onPress={() => run(confirm)}
      />
    </>
  );
}

function describeProofError(error: unknown): string {
  return error instanceof ClientError && error.reason === 'LOGIN_FAILED'
    ? strings.wrongPassword
    : describeSignInError(error);
}
