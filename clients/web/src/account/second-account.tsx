/** Warns a user who may be in a second account, and explains the way to their imported one. */
import type { ReactNode } from 'react';
import { Brand } from '../art/brand.tsx';
import { strings } from '../i18n/strings.ts';

/** `new`: single sign-on has created an account. `other`: the user opened the invitation of another account. */
export type AccountWarning = 'new' | 'other';

interface SecondAccountProps {
  readonly warning: AccountWarning;
  readonly onContinue: () => void;
}

export function SecondAccount({ warning, onContinue }: SecondAccountProps): ReactNode {
  const text = strings.secondAccount;
  const leave = (): void => {
    history.replaceState(null, '', location.pathname + location.hash);
    onContinue();
  };
  return (
    <main className="gate">
      <div className="gate-main">
        <div className="gate-card">
          <div className="gate-brand">
            <Brand />
            <h1>{text[warning]}</h1>
            <p>{text.why}</p>
          </div>
          <p className="gate-notice">{text.how}</p>
          <button type="button" className="button primary" onClick={leave}>
            {text.stay}
          </button>
        </div>
      </div>
    </main>
  );
}
