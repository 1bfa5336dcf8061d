/** A form for entering a code. It accepts spaces and lowercase letters, since the encryption module normalizes the value. */
import { type ReactNode, useId, useRef } from 'react';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { describeError, getReason } from '@parley/react/internal/text/reason-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { strings } from '../i18n/strings.ts';

interface CodeFormProps {
  readonly label: string;
  readonly note?: string;
  readonly act: string;
  /** The error message for an invalid code. */
  readonly wrong: string;
  readonly submit: (code: string) => Promise<void>;
  readonly isFirst?: boolean;
}

export function CodeForm(props: CodeFormProps): ReactNode {
  const id = useId();
  const field = useRef<HTMLInputElement>(null);
  const { submit, isBusy, error } = useAction((thrown) => {
    field.current?.select();
    return getReason(thrown) === 'BAD_FIELD' ? props.wrong : describeError(thrown);
  });
  const send = submit((form) => props.submit(readField(form, 'code')).then(() => form.reset()));
  return (
    <form className="field" aria-busy={isBusy} onSubmit={send}>
      <label htmlFor={id}>{props.label}</label>
      <div className="field-row code-row">
        <input
          id={id}
          ref={field}
          className="input code"
          name="code"
          dir="ltr"
          required
          autoCapitalize="characters"
          autoComplete="off"
          autoCorrect="off"
          spellCheck={false}
          autoFocus={props.isFirst === true}
          aria-invalid={error !== undefined}
          aria-describedby={`${id}-note`}
        />
        <button type="submit" className="button primary">
          {props.act}
        </button>
      </div>
      <p className={error === undefined ? 'note' : 'error'} id={`${id}-note`} role="status">
        {error ?? (isBusy ? strings.oneMoment : props.note)}
      </p>
    </form>
  );
}
