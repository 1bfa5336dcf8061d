/** Changes the password, which signs out all other devices and rotates the encryption keys. */
import type { Auth } from '@parley/sdk/auth';
import { assessHistoryRisk, useKeySituation } from '@parley/sdk/internal';
import { type ReactNode, useContext, useRef, useState } from 'react';
import { EncryptionContext } from '@parley/react/internal/encryption/use-encryption.ts';
import { describeRemovalRisk, ProtectHistoryButton } from '../encryption/removal-warning.tsx';
import { useKeyRotation } from '../encryption/use-key-rotation.tsx';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { describePasswordError, getReason } from '@parley/react/internal/text/reason-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { strings } from '../i18n/strings.ts';

interface PasswordProps {
  readonly auth: Auth;
  readonly onDone: () => void;
}

interface FieldError {
  /** True if the error is about the current password, in which case it is shown below that field. */
  readonly isOld: boolean;
  readonly text: string;
}

export function Password({ auth, onDone }: PasswordProps): ReactNode {
  const old = useRef<HTMLInputElement>(null);
  const [isDone, setDone] = useState(false);
  const keys = useKeySituation(useContext(EncryptionContext));
  const risk = assessHistoryRisk('others', keys);
  const [keyStatus, changeKeys, isCodeMissing] = useKeyRotation();
  const { submit, error: fieldError } = useAction((error): FieldError => {
    const isOld = getReason(error) === 'LOGIN_FAILED';
    if (isOld) old.current?.select();
    return { isOld, text: isOld ? strings.wrongPassword : describePasswordError(error) };
  });
  const save = submit(async (form) => {
    await auth.changePassword({
      oldPassword: readField(form, 'old'),
      newPassword: readField(form, 'new'),
    });
    setDone(true);
    if (keys.state.phase === 'ready') changeKeys('others');
  });
  if (isDone) return <PasswordChanged {...{ keyStatus, isCodeMissing, onDone }} />;
  return (
    <form className="section" onSubmit={save}>
      <div className="field">
        <label htmlFor="old-password">{strings.oldPassword}</label>
        <input
          id="old-password"
          className="input"
          name="old"
          type="password"
          autoComplete="current-password"
          autoFocus
          required
          ref={old}
          aria-invalid={fieldError?.isOld === true}
        />
        {fieldError?.isOld === true && <ErrorMessage text={fieldError.text} />}
      </div>
      <div className="field">
        <label htmlFor="new-password">{strings.newPassword}</label>
        <input
          id="new-password"
          className="input"
          name="new"
          type="password"
          autoComplete="new-password"
          aria-describedby="new-password-note"
          minLength={8}
          required
        />
        <p className="note" id="new-password-note">
          {strings.newPasswordNote}
        </p>
      </div>
      {fieldError?.isOld === false && <ErrorMessage text={fieldError.text} />}
      {risk !== 'none' && (
        <>
          <p role="status">{describeRemovalRisk(risk)}</p>
          <ProtectHistoryButton risk={risk} />
        </>
      )}
      <button type="submit" className={risk === 'none' ? 'button primary' : 'button'}>
        {strings.changePassword}
      </button>
    </form>
  );
}

interface PasswordChangedProps {
  readonly keyStatus: ReactNode;
  /** If true, the primary button is the one in `keyStatus`, which creates a new recovery key. */
  readonly isCodeMissing: boolean;
  readonly onDone: () => void;
}

function PasswordChanged({ keyStatus, isCodeMissing, onDone }: PasswordChangedProps): ReactNode {
  return (
    <>
      <p role="status">{strings.passwordChanged}</p>
      {keyStatus}
      <button
        type="button"
        className={isCodeMissing ? 'button' : 'button primary'}
        autoFocus
        onClick={onDone}
      >
        {strings.done}
      </button>
    </>
  );
}
