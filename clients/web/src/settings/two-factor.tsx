/** The account's 2FA settings: an authenticator app, passkeys, and recovery codes. */
import { type Auth, type Factor, type NewFactor, signInWays } from '@parley/sdk/auth';
import { type ReactNode, type RefObject, useRef, useState } from 'react';
import { TotpSecret } from '../account/totp-secret.tsx';
import { Field } from '@parley/react/internal/ui/field.tsx';
import { hasPasskeys, createPasskey } from '../account/passkey.ts';
import { RecoveryCodes } from '../account/recovery-codes.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { describeError, getReason } from '@parley/react/internal/text/reason-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { strings } from '../i18n/strings.ts';
import type { AccountSignIn } from './use-sign-in-methods.ts';

interface TwoFactorProps {
  readonly auth: Auth;
  readonly own: AccountSignIn;
  readonly onChange: () => void;
}

export function TwoFactorPage({ auth, own, onChange }: TwoFactorProps): ReactNode {
  const form = useRef<HTMLFormElement>(null);
  const acts = useFactorActions(auth, form, onChange);
  const { app, codes, error: errorText } = acts;
  if (codes.length > 0) return <RecoveryCodes codes={codes} />;
  return (
    <form
      ref={form}
      className="section"
      noValidate
      onSubmit={(e) => {
        e.preventDefault();
        if (app === undefined) acts.addApp();
        else acts.confirmApp();
      }}
    >
      {app === undefined ? (
        <>
          <p>{strings.factorsMore}</p>
          <FactorList factors={own.factors ?? []} remove={acts.remove} />
          <Field
            label={strings.oldPassword}
            name="password"
            type="password"
            autoComplete="current-password"
            note={strings.passwordForChanges}
            error={errorText}
          />
          <button type="submit" className="button primary">
            {strings.addApp}
          </button>
          <MoreActions own={own} addPasskey={acts.addPasskey} newCodes={acts.newCodes} />
        </>
      ) : (
        <>
          <p>{strings.scanWithApp}</p>
          <TotpSecret uri={app.uri ?? ''} secret={app.secret ?? ''} />
          <Field
            key="code"
            label={strings.appCode}
            name="code"
            autoComplete="one-time-code"
            error={errorText}
            isCode
            isFirst
          />
          <button type="submit" className="button primary">
            {strings.confirm}
          </button>
        </>
      )}
    </form>
  );
}

interface FactorActions {
  /** An authenticator app that has not been verified yet. */
  readonly app: NewFactor | undefined;
  /** The recovery codes, which are only shown once. */
  readonly codes: readonly string[];
  readonly error: string | undefined;
  readonly addApp: () => void;
  readonly confirmApp: () => void;
  readonly addPasskey: () => void;
  readonly newCodes: () => void;
  readonly remove: (factor: Factor) => void;
}

/** Every action requires the password, but the user only has to enter it once. */
function useFactorActions(
  auth: Auth,
  form: RefObject<HTMLFormElement | null>,
  changed: () => void,
): FactorActions {
  const ways = signInWays(auth);
  const [app, setApp] = useState<NewFactor | undefined>(undefined);
  const [codes, setCodes] = useState<readonly string[]>([]);
  const { run, error: errorText } = useAction((error) =>
    getReason(error) === 'LOGIN_FAILED' ? strings.wrongPassword : describeError(error),
  );
  const typed = (name: string): string =>
    form.current === null ? '' : readField(form.current, name);
  const act = (key: string, work: (password: string) => Promise<readonly string[] | void>): void =>
    run(async () => {
      const created = await work(typed('password'));
      // An action that finishes later must not hide the codes.
      if (created?.length) setCodes(created);
      changed();
    }, key);
  return {
    app,
    codes,
    error: errorText,
    addApp: () =>
      act('app', (password) => ways.beginFactor({ kind: 'totp', password }).then(setApp)),
    confirmApp: () =>
      act('confirm', async () => {
        const made = await ways.addFactor({ ticket: app?.ticket ?? '', code: typed('code') });
        setApp(undefined);
        return made;
      }),
    addPasskey: () =>
      act('passkey', async (password) => {
        const { ticket, options = '' } = await ways.beginFactor({ kind: 'passkey', password });
        const passkey = await createPasskey(options);
        // Don't show an error if the user dismissed the browser's prompt.
        return passkey === undefined ? [] : ways.addFactor({ ticket, passkey });
      }),
    newCodes: () => act('codes', (password) => ways.newRecoveryCodes({ password })),
    remove: ({ factorId }) =>
      act(factorId, (password) => ways.removeFactor({ factorId, password })),
  };
}

interface MoreActionsProps extends Pick<FactorActions, 'addPasskey' | 'newCodes'> {
  readonly own: AccountSignIn;
}

function MoreActions({ own, addPasskey, newCodes }: MoreActionsProps): ReactNode {
  const { factors = [], recoveryCodesLeft = 0 } = own;
  return (
    <>
      {hasPasskeys() && (
        <button type="button" className="button outline" onClick={addPasskey}>
          {strings.addPasskey}
        </button>
      )}
      {factors.length > 0 && (
        <button type="button" className="button outline" onClick={newCodes}>
          {strings.newRecoveryCodes(recoveryCodesLeft)}
        </button>
      )}
    </>
  );
}

interface FactorListProps {
  readonly factors: readonly Factor[];
  readonly remove: (factor: Factor) => void;
}

function FactorList({ factors, remove }: FactorListProps): ReactNode {
  const times = useTimes();
  if (factors.length === 0) return null;
  return (
    <ul className="card-list">
      {factors.map((factor) => {
        const name = factor.name || strings.factorKinds[factor.kind];
        return (
          <li key={factor.factorId} className="person">
            <span className="stack">
              <span className="name clip" dir="auto">
                {name}
              </span>
              <span className="under">
                {strings.addedOn(times.formatShort(factor.createTimeMs))}
              </span>
            </span>
            <button
              type="button"
              className="button small danger"
              aria-label={strings.removeKeyHolderNamed(name)}
              onClick={() => remove(factor)}
            >
              {strings.remove}
            </button>
          </li>
        );
      })}
    </ul>
  );
}
