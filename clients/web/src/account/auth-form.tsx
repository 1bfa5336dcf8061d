/** A sign-in step with one or two fields. It shows an explanation, any error, and a way to go back. */
import { type ReactNode, type SubmitEvent, useRef, useState } from 'react';
import { Brand } from '../art/brand.tsx';
import {
  getInvalidField,
  describePasswordError,
  getReason,
  describeReason,
} from '@parley/react/internal/text/reason-text.ts';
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
  const [problem, setError] = useState<string | undefined>(undefined);
  const isBusy = useRef(false);
  const submit = async (e: SubmitEvent<HTMLFormElement>): Promise<void> => {
    e.preventDefault();
    if (isBusy.current) return;
    isBusy.current = true;
    const form = e.currentTarget;
    setError(undefined);
    try {
      await props.submit(form);
    } catch (error) {
      const reason = getReason(error) ?? 'BACKEND_UNAVAILABLE';
      // An invitation is validated only after the emailed code is submitted.
      const isUsedUp = reason === 'SIGNUP_CLOSED' && getInvalidField(error) === 'inviteCode';
      const text =
        reason === 'WEAK_PASSWORD' ? describePasswordError(error) : describeReason(reason);
      setError(
        isUsedUp
          ? strings.codeUnknown
          : (describeApproval(error) ?? describeLongWait(error) ?? text),
      );
      form.querySelector('input')?.select();
    } finally {
      isBusy.current = false;
    }
  };
  return (
    <main className="gate">
      <div className="gate-main">
        <form className="gate-card" noValidate onSubmit={(e) => void submit(e)}>
          <div className="gate-brand">
            <Brand />
            <h1>{props.title}</h1>
            {props.text !== undefined && <p>{props.text}</p>}
          </div>
          {props.children}
          {problem !== undefined && (
            <p className="error" role="alert">
              {problem}
            </p>
          )}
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
