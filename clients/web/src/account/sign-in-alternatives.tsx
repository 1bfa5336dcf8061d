/** Ways to sign in without the password: a passkey or a password reset. */
import type { User } from '@parley/sdk';
import type { Auth } from '@parley/sdk/auth';
import { type ReactNode, useState } from 'react';
import { getReason, describeReason } from '@parley/react/internal/text/reason-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { strings } from '../i18n/strings.ts';
import type { FormError } from './form-validation.ts';
import { requestPasskey, hasPasskeys } from './passkey.ts';
import type { SignupPolicy } from '@parley/sdk/internal';

interface SignInAlternativesProps {
  readonly auth: Auth;
  readonly terms: SignupPolicy;
  readonly onSignedIn: (user: User) => void;
  readonly forgotten: () => void;
  /** Called with undefined when a new attempt starts. */
  readonly onError: (formError: FormError | undefined) => void;
}

export function SignInAlternatives(props: SignInAlternativesProps): ReactNode {
  const { auth, terms, onSignedIn, forgotten, onError } = props;
  const [hasHint, setHasHint] = useState(false);
  const { run } = useAction((error) => {
    const reason = getReason(error);
    const text = reason === 'CODE_WRONG' ? strings.unknownPasskey : describeReason(reason);
    onError({ text: reason === 'STEP_UP_REQUIRED' ? strings.passkeyNeedsPassword : text });
  });
  const enter = async (): Promise<void> => {
    onError(undefined);
    const { ticket, options } = await auth.beginPasskey();
    const passkey = await requestPasskey(options);
    // No error is needed if the user dismissed the browser's prompt.
    if (passkey !== undefined) onSignedIn(await auth.continueSignIn({ ticket, passkey }));
  };
  return (
    <p className="gate-other">
      {hasPasskeys() && (
        <button type="button" className="link-button" onClick={() => run(enter)}>
          {strings.usePasskey}
        </button>
      )}
      <button
        type="button"
        className="link-button"
        onClick={terms.emails ? forgotten : () => setHasHint(true)}
      >
        {strings.forgotPassword}
      </button>
      {hasHint && (
        <span className="gate-notice" role="alert">
          {strings.askAdminForReset}
        </span>
      )}
    </p>
  );
}
