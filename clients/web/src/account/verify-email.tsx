/** Verifies the optional address from a sign-up form. The user is already signed in, and can skip this step. */
import { type Auth, signInWays } from '@parley/sdk/auth';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { Field } from '@parley/react/internal/ui/field.tsx';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { getInvalidField } from '@parley/react/internal/text/reason-text.ts';
import { strings } from '../i18n/strings.ts';
import { AuthForm } from './auth-form.tsx';
import { describeLongWait } from './form-validation.ts';

interface VerifyEmailProps {
  readonly auth: Auth;
  readonly email: string;
  readonly password: string;
  readonly onDone: () => void;
}

type Progress =
  | { readonly is: 'sending' }
  | { readonly is: 'sent'; readonly ticket: string }
  | { readonly is: 'editing'; readonly error?: string };

export function VerifyEmail({ auth, email: first, password, onDone }: VerifyEmailProps): ReactNode {
  const [email, setEmail] = useState(first);
  const [progress, setProgress] = useState<Progress>({ is: 'sending' });
  const sendCode = async (address: string): Promise<void> => {
    setEmail(address);
    setProgress({ is: 'sending' });
    try {
      const ways = signInWays(auth);
      // An imported user's invitation may have verified the address already.
      if (address === '' || (await ways.get()).email?.toLowerCase() === address.toLowerCase())
        return onDone();
      const language = document.documentElement.lang;
      const ticket = (await ways.setEmail({ email: address, password, language })) ?? '';
      setProgress({ is: 'sent', ticket });
    } catch (error) {
      const text = getInvalidField(error) === 'email' ? strings.badEmail : strings.codeNotSent;
      setProgress({ is: 'editing', error: describeLongWait(error) ?? text });
    }
  };
  const hasStarted = useRef(false);
  useEffect(() => {
    if (!hasStarted.current) void sendCode(first);
    hasStarted.current = true;
  });
  const shared = { act: strings.continue, onBack: onDone, backLabel: strings.skipEmail };
  if (progress.is === 'editing')
    return (
      <AuthForm
        key="address"
        {...shared}
        title={strings.verifyEmail}
        submit={(form) => sendCode(readField(form, 'email').trim())}
      >
        <Field
          label={strings.emailAddress}
          name="email"
          type="email"
          autoComplete="email"
          defaultValue={email}
          error={progress.error}
          isFirst
        />
      </AuthForm>
    );
  const confirm = async (form: HTMLFormElement): Promise<void> => {
    if (progress.is !== 'sent') return;
    await signInWays(auth).confirmEmail({ ticket: progress.ticket, code: readField(form, 'code') });
    onDone();
  };
  return (
    <AuthForm
      {...shared}
      title={strings.checkMail}
      text={progress.is === 'sent' ? strings.codeSent(email) : strings.sendingCode}
      submit={confirm}
    >
      <Field label={strings.code} name="code" autoComplete="one-time-code" isCode isFirst />
      <p className="gate-other">
        <button
          type="button"
          className="link-button"
          disabled={progress.is !== 'sent'}
          onClick={() => setProgress({ is: 'editing' })}
        >
          {strings.resendCode}
        </button>
      </p>
    </AuthForm>
  );
}
