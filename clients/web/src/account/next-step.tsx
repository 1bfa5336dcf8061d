/** The step that the server requires before the user is signed in: an emailed code, approval or 2FA. */
import type { User } from '@parley/sdk';
import type { Auth, Entered, SecondFactorStep } from '@parley/sdk/auth';
import { type ReactNode, useState } from 'react';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { strings } from '../i18n/strings.ts';
import { TotpSecret } from './totp-secret.tsx';
import { Field } from '@parley/react/internal/ui/field.tsx';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { AuthForm } from './auth-form.tsx';
import { handleSignIn, type SignInStep } from '@parley/sdk/internal';
import { requestPasskey } from './passkey.ts';
import { RecoveryCodes } from './recovery-codes.tsx';

export interface NextStepProps {
  readonly auth: Auth;
  readonly step: SignInStep;
  readonly onSignedIn: (user: User) => void;
  /** Called if another step is required. */
  readonly onNextStep: (step: SignInStep) => void;
  readonly onBack: () => void;
}

export function NextStep({ auth, step, onSignedIn, onNextStep, onBack }: NextStepProps): ReactNode {
  const [made, setMade] = useState<Entered | undefined>(undefined);
  if (made?.recoveryCodes !== undefined)
    return (
      <AuthForm
        title={strings.recoveryCodes}
        act={strings.savedThem}
        submit={async () => onSignedIn(made)}
      >
        <RecoveryCodes codes={made.recoveryCodes} />
      </AuthForm>
    );
  if (step.wants === 'approval')
    return (
      <AuthForm
        title={strings.waitingForApproval}
        text={strings.approvalStates['waiting']}
        act={strings.backToSignIn}
        submit={async () => onBack()}
      />
    );
  const { ticket } = step;
  const enter = (user: Entered): void =>
    user.recoveryCodes === undefined ? onSignedIn(user) : setMade(user);
  const submit = (form: HTMLFormElement): Promise<void> =>
    handleSignIn(auth.continueSignIn({ ticket, code: readField(form, 'code') }), enter, onNextStep);
  if (step.wants === 'email-code')
    return (
      <AuthForm
        title={strings.checkMail}
        text={strings.codeSent(step.email)}
        act={strings.continue}
        onBack={onBack}
        submit={submit}
      >
        <Field label={strings.code} name="code" autoComplete="one-time-code" isCode isFirst />
      </AuthForm>
    );
  const isNew = step.setUp !== undefined;
  return (
    <AuthForm
      title={isNew ? strings.setUpFactor : strings.secondFactor}
      text={isNew ? strings.setUpFactorMore : strings.secondFactorMore}
      act={strings.continue}
      onBack={onBack}
      submit={submit}
    >
      {step.setUp !== undefined && <TotpSecret {...step.setUp} />}
      {step.passkey !== undefined && (
        <PasskeyButton auth={auth} step={step} options={step.passkey} onSignedIn={enter} />
      )}
      <Field
        label={step.hasApp || isNew ? strings.appCode : strings.recoveryCodeField}
        name="code"
        autoComplete="one-time-code"
        note={step.hasApp ? strings.orRecoveryCode : undefined}
        isFirst
      />
    </AuthForm>
  );
}

interface PasskeyButtonProps {
  readonly auth: Auth;
  readonly step: SecondFactorStep;
  readonly options: string;
  readonly onSignedIn: (user: Entered) => void;
}

function PasskeyButton({ auth, step, options, onSignedIn }: PasskeyButtonProps): ReactNode {
  const { run, error: problem, setError } = useAction();
  const use = async (): Promise<void> => {
    const passkey = await requestPasskey(options);
    if (passkey === undefined) return setError(strings.noPasskey);
    onSignedIn(await auth.continueSignIn({ ticket: step.ticket, passkey }));
  };
  return (
    <>
      <button type="button" className="button outline" onClick={() => run(use)}>
        {strings.usePasskey}
      </button>
      <ErrorMessage text={problem} />
    </>
  );
}
