/** Re-authenticates the user inline before an action that grants access or cannot be undone. */
import { type Auth, type SecondFactorStep, wantedStep } from '@parley/sdk/auth';
import { type ReactNode, useId, useState } from 'react';
import { readUsername } from '../account/session-store.ts';
import { requestPasskey } from '../account/passkey.ts';
import { ProviderButton } from '../account/provider-button.tsx';
import { useSignupPolicy } from '../account/use-signup-policy.ts';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { getReason, describeReason } from '@parley/react/internal/text/reason-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { strings } from '../i18n/strings.ts';
import { adminStrings } from './admin-strings.ts';

interface ReauthenticateProps {
  readonly auth: Auth;
  readonly returnTo: string | undefined;
  readonly onDone: () => void;
  readonly onClose: () => void;
}

export function Reauthenticate({
  auth,
  returnTo,
  onDone,
  onClose,
}: ReauthenticateProps): ReactNode {
  const id = useId();
  const { submit, error: problem } = useAction((error) =>
    describeReason(getReason(error) ?? 'BACKEND_UNAVAILABLE'),
  );
  const [step, setStep] = useState<SecondFactorStep | undefined>(undefined);
  const username = readUsername();
  const policy = useSignupPolicy();
  const provider = policy?.provider;
  const withoutPassword =
    policy && provider === undefined ? adminStrings.confirmElse : adminStrings.confirmSso;
  const signIn = async (form: HTMLFormElement): Promise<void> => {
    try {
      if (step === undefined)
        await auth.logIn({ username: username ?? '', password: readField(form, 'proof') });
      else
        await auth.continueSignIn({
          ticket: step.ticket,
          ...(await getTwoFactorResponse(step, form)),
        });
      onDone();
    } catch (error) {
      const next = wantedStep(error);
      form.reset();
      if (next?.wants === 'second-factor') setStep(next);
      else throw error;
    }
  };
  return (
    <Sheet title={adminStrings.confirmTitle} close={onClose}>
      <form className="sheet-body" onSubmit={submit(signIn)}>
        <p>{username === undefined ? withoutPassword : adminStrings.confirmWhy}</p>
        {username !== undefined && (
          <>
            <input type="hidden" name="username" autoComplete="username" value={username} />
            <div className="field">
              <label htmlFor={id}>{step === undefined ? strings.password : strings.appCode}</label>
              <input
                id={id}
                className="input"
                name="proof"
                type={step === undefined ? 'password' : 'text'}
                autoComplete={step === undefined ? 'current-password' : 'one-time-code'}
                data-focus
              />
              {step !== undefined && <p className="note">{strings.orRecoveryCode}</p>}
            </div>
            <ErrorMessage text={problem} />
            <button type="submit" className="button primary">
              {adminStrings.confirm}
            </button>
          </>
        )}
        {provider !== undefined && (
          <ProviderButton
            auth={auth}
            name={provider}
            invite={undefined}
            isAlone={username === undefined}
            returnTo={returnTo}
          />
        )}
      </form>
    </Sheet>
  );
}

/** If the field is empty, use the passkey if one is available. */
async function getTwoFactorResponse(
  { passkey }: SecondFactorStep,
  form: HTMLFormElement,
): Promise<{ code: string } | { passkey: string }> {
  const code = readField(form, 'proof');
  const answer = code === '' && passkey !== undefined ? await requestPasskey(passkey) : undefined;
  return answer === undefined ? { code } : { passkey: answer };
}
