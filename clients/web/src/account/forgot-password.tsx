/** The forgotten password flow: requests a reset link, then accepts the new password on the linked page. */
import type { User } from '@parley/sdk';
import type { Auth } from '@parley/sdk/auth';
import { type ReactNode, useState } from 'react';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { strings } from '../i18n/strings.ts';
import { Field } from '@parley/react/internal/ui/field.tsx';
import { AuthForm } from './auth-form.tsx';
import { handleSignIn, type SignInStep } from '@parley/sdk/internal';

interface ForgotPasswordProps {
  readonly auth: Auth;
  readonly username: string | undefined;
  readonly onBack: () => void;
}

export function ForgotPassword({ auth, username, onBack }: ForgotPasswordProps): ReactNode {
  const [isSent, setSent] = useState(false);
  if (isSent)
    return (
      <AuthForm
        title={strings.checkMail}
        text={strings.linkSent}
        act={strings.done}
        onBack={onBack}
        submit={async () => onBack()}
      />
    );
  return (
    <AuthForm
      title={strings.forgotPassword}
      text={strings.forgottenMore}
      act={strings.sendResetLink}
      onBack={onBack}
      submit={async (form) => {
        const account = readField(form, 'account');
        await auth.forgotPassword({ account, language: document.documentElement.lang });
        setSent(true);
      }}
    >
      <Field
        label={strings.usernameOrEmailAddress}
        name="account"
        autoComplete="username"
        defaultValue={username}
        isFirst
      />
    </AuthForm>
  );
}

export interface NewPasswordProps {
  readonly auth: Auth;
  /** The ticket from the reset link. */
  readonly ticket: string;
  readonly onSignedIn: (user: User) => void;
  /** Called if the account has 2FA. */
  readonly onNextStep: (step: SignInStep) => void;
  readonly onBack: () => void;
}

export function NewPassword({
  auth,
  ticket,
  onSignedIn,
  onNextStep,
  onBack,
}: NewPasswordProps): ReactNode {
  return (
    <AuthForm
      title={strings.chooseNewPassword}
      text={`${strings.newPasswordNote} ${strings.resetMayEndKey}`}
      act={strings.setPassword}
      onBack={onBack}
      submit={(form) =>
        handleSignIn(
          auth.resetPassword({ ticket, newPassword: readField(form, 'password') }),
          onSignedIn,
          onNextStep,
        )
      }
    >
      <Field
        label={strings.newPassword}
        name="password"
        type="password"
        autoComplete="new-password"
        isFirst
      />
    </AuthForm>
  );
}
