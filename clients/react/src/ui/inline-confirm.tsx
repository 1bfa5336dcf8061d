/** An inline confirmation that explains the consequences of an action. It replaces the button that triggered it. */
import { type ReactNode, useId } from 'react';
import { strings } from '../i18n/strings.ts';

interface InlineConfirmProps {
  readonly question: string;
  readonly follows: string;
  readonly yes: string;
  readonly no?: string;
  /** Set this if the action is not destructive, so that its button is not shown in red. */
  readonly isHarmless?: boolean;
  /** Disables the confirming button. */
  readonly isDisabled?: boolean;
  readonly onConfirm: () => void;
  readonly onCancel: () => void;
  /** A safer alternative, shown above the buttons. */
  readonly children?: ReactNode;
}

export function InlineConfirm(props: InlineConfirmProps): ReactNode {
  const { question, follows, yes, no = strings.cancel, onConfirm, onCancel } = props;
  const id = useId();
  return (
    <div className="section" role="group" aria-labelledby={id}>
      <p id={id}>
        <b>{question}</b>
      </p>
      {follows !== '' && <p>{follows}</p>}
      {props.children}
      <div className="picked-actions">
        <button type="button" className="button" autoFocus onClick={onCancel}>
          {no}
        </button>
        <button
          type="button"
          className={props.isHarmless === true ? 'button primary' : 'button danger'}
          disabled={props.isDisabled}
          onClick={onConfirm}
        >
          {yes}
        </button>
      </div>
    </div>
  );
}
