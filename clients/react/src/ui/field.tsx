/** A field in the sign-in and sign-up forms, with its error message below it. */
import { type ReactNode, useId, useState } from 'react';
import { strings } from '../i18n/strings.ts';

interface FieldProps {
  readonly label: string;
  readonly name: string;
  readonly autoComplete: string;
  readonly type?: 'password' | 'email';
  /** True for digits-only input, so that phones show a numeric keypad. */
  readonly isCode?: boolean;
  readonly note?: string | undefined;
  readonly error?: string | undefined;
  readonly defaultValue?: string | undefined;
  readonly isFirst?: boolean;
  readonly isFixed?: boolean;
}

export function Field(props: FieldProps): ReactNode {
  const id = useId();
  const { error } = props;
  const [isRevealed, setRevealed] = useState(false);
  const isPassword = props.type === 'password';
  const hint = error ?? props.note;
  return (
    <div className={isPassword ? 'field password-field' : 'field'}>
      <label htmlFor={id}>{props.label}</label>
      <input
        id={id}
        className="input"
        name={props.name}
        type={isRevealed ? 'text' : (props.type ?? 'text')}
        inputMode={props.isCode === true ? 'numeric' : undefined}
        autoComplete={props.autoComplete}
        autoCapitalize="none"
        autoCorrect="off"
        spellCheck={false}
        dir="auto"
        autoFocus={props.isFirst === true}
        defaultValue={props.defaultValue}
        readOnly={props.isFixed}
        aria-invalid={error !== undefined}
        aria-describedby={hint === undefined ? undefined : `${id}-note`}
      />
      {isPassword && (
        <button type="button" className="link-button" onClick={() => setRevealed(!isRevealed)}>
          <span aria-hidden="true">{isRevealed ? strings.concealShort : strings.revealShort}</span>
          <span className="sr-only">
            {isRevealed ? strings.hidePassword : strings.showPassword}
          </span>
        </button>
      )}
      {hint !== undefined && (
        <p
          id={`${id}-note`}
          className={error === undefined ? 'note' : 'error'}
          role={error === undefined ? undefined : 'alert'}
        >
          {hint}
        </p>
      )}
    </div>
  );
}
