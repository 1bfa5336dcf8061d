/** Deletes the account after explaining the consequences and asking for the password. */
import type { Auth } from '@parley/sdk/auth';
import { type ReactNode, useRef, useState } from 'react';
import { useHasFeature } from '@parley/sdk/internal';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { describeError, getReason } from '@parley/react/internal/text/reason-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { strings } from '../i18n/strings.ts';
import { DataExport } from './data-export.tsx';

interface DeleteAccountProps {
  readonly auth: Auth;
  /** Wipes all data from this device. */
  readonly signOut: () => void;
}

type MessagePolicy = 'keep' | 'delete';

export function DeleteAccount({ auth, signOut }: DeleteAccountProps): ReactNode {
  const mayChoose = useHasFeature()('eraseMessages');
  const [messages, setMessages] = useState<MessagePolicy>('keep');
  const field = useRef<HTMLInputElement>(null);
  const { submit, isBusy, error } = useAction((thrown) => {
    field.current?.select();
    return getReason(thrown) === 'LOGIN_FAILED' ? strings.wrongPassword : describeError(thrown);
  });
  // Wiping the device takes a moment longer.
  const [isDeleted, setDeleted] = useState(false);
  const isRunning = isBusy || isDeleted;
  const act = submit(async (form) => {
    await auth.deleteAccount({ password: readField(form, 'password'), messages });
    setDeleted(true);
    signOut();
  });
  return (
    <>
      <ul className="follows">
        {strings.deleteAccountFollows.map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ul>
      <p>{strings.copyFirst}</p>
      <DataExport auth={auth} />
      <form className="section" onSubmit={act}>
        {mayChoose && <MessagePolicyField chosen={messages} onChoose={setMessages} />}
        <div className="field">
          <label htmlFor="delete-password">{strings.password}</label>
          <input
            id="delete-password"
            className="input"
            name="password"
            type="password"
            autoComplete="current-password"
            ref={field}
            aria-invalid={error !== undefined}
            aria-describedby="delete-trouble"
          />
          <p className="error" role="alert" id="delete-trouble">
            {error}
          </p>
        </div>
        <button type="submit" className="button danger" disabled={isRunning}>
          {isRunning ? strings.deletingAccount : strings.deleteAccountPermanently}
        </button>
      </form>
    </>
  );
}

interface MessagePolicyProps {
  readonly chosen: MessagePolicy;
  readonly onChoose: (chosen: MessagePolicy) => void;
}

function MessagePolicyField({ chosen, onChoose }: MessagePolicyProps): ReactNode {
  return (
    <fieldset className="section plain">
      <legend>{strings.whatOfMessages}</legend>
      <div className="choice">
        {(['keep', 'delete'] as const).map((choice) => (
          <label key={choice}>
            <input
              type="radio"
              name="messages"
              checked={chosen === choice}
              onChange={() => onChoose(choice)}
            />
            <span>{strings.messagesOfDeleted[choice]}</span>
          </label>
        ))}
      </div>
    </fieldset>
  );
}
