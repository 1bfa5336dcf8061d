/** A sign-in step with one or two fields. It shows an explanation, any error, and a way to go back. */
import { type ReactNode, useRef } from 'react';
import { Brand } from '../art/brand.tsx';
import {
  getInvalidField,
  describePasswordError,
  getReason,
  describeReason,
} from '@parley/react/internal/text/reason-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { strings } from '../i18n/strings.ts';
import { describeApproval, describeLongWait } from './form-validation.ts';

interface AuthFormProps {
  readonly title: string;
  readonly text?: ReactNode;
  readonly act: string;
  /** Rejects with the server's error. */
  readonly submit: (form: HTMLFormElement) => Promise<void>;
  /** Undefined if the user cannot go back. */
  readonly onBack?: () => void;
  /** Replaces "Back to sign in". */
  readonly backLabel?: string;
  readonly children?: ReactNode;
}

export function AuthForm(props: AuthFormProps): ReactNode {
  const form = useRef<HTMLFormElement>(null);
  const { submit, error: problem } = useAction((error) => {
    form.current?.querySelector('input')?.select();
    const reason = getReason(error) ?? 'BACKEND_UNAVAILABLE';
    // An invitation is validated only after the emailed code is submitted.
    if (reason === 'SIGNUP_CLOSED' && getInvalidField(error) === 'inviteCode')
      return strings.codeUnknown;
    if (reason === 'WEAK_PASSWORD') return describePasswordError(error);
    return describeApproval(error) ?? describeLongWait(error) ?? describeReason(reason);
  });
  return (
    <main className="gate">
      <div className="gate-main">
        <form className="gate-card" noValidate ref={form} onSubmit={submit(props.submit)}>
          <div className="gate-brand">
            <Brand />
            <h1>{props.title}</h1>
            {props.text !== undefined && <p>{props.text}</p>}
          </div>
          {props.children}
          <ErrorMessage text={problem} />
          <button className="button primary" type="submit">
            {props.act}
          </button>
          {props.onBack !== undefined && (
            <p className="gate-swap">
              <button type="button" className="link-button" onClick={props.onBack}>
                {props.backLabel ?? strings.backToSignIn}
              </button>
            </p>
          )}
        </form>
      </div>
    </main>
  );
}
