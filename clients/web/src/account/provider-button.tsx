/** A button that opens the single sign-on provider's sign-in page. */
import type { Auth } from '@parley/sdk/auth';
import { type ReactNode, useState } from 'react';
import { getReason, describeReason } from '@parley/react/internal/text/reason-text.ts';
import { strings } from '../i18n/strings.ts';
import { redirectToProvider } from './provider.ts';

interface ProviderButtonProps {
  readonly auth: Auth;
  /** Empty if the operator has not configured a name for the provider. */
  readonly name: string;
  readonly invite: string | undefined;
  /** True if this is the only sign-in method. */
  readonly isAlone: boolean;
  /** The path that opens after the sign-in. The default is the current page. */
  readonly returnTo?: string | undefined;
}

export function ProviderButton({
  auth,
  name,
  invite,
  isAlone,
  returnTo,
}: ProviderButtonProps): ReactNode {
  const [isBusy, setBusy] = useState(false);
  const [problem, setError] = useState<string | undefined>(undefined);
  const go = async (): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    setError(undefined);
    try {
      await redirectToProvider(auth, invite, { returnTo });
    } catch (error) {
      const reason = getReason(error);
      setError(reason === 'BACKEND_UNAVAILABLE' ? strings.providerAway : describeReason(reason));
      setBusy(false);
    }
  };
  return (
    <>
      {!isAlone && <p className="gate-or">{strings.or}</p>}
      <button
        type="button"
        className={isAlone ? 'button primary' : 'button outline'}
        aria-disabled={isBusy}
        autoFocus={isAlone}
        onClick={() => void go()}
      >
        <bdi>{name === '' ? strings.signInElsewhere : strings.signInWith(name)}</bdi>
      </button>
      {problem !== undefined && (
        <p className="error" role="alert">
          {problem}
        </p>
      )}
    </>
  );
}
