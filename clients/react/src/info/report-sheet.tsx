/** Reports a user or message to the server's operators. */
import { type SubmitEvent, type ReactNode, useId, useState } from 'react';
import { Sheet } from '../ui/sheet.tsx';
import { useToast } from '../ui/toasts.tsx';
import { readField } from '../text/form-text.ts';
import { getReason, describeReason } from '../text/reason-text.ts';
import { strings } from '../i18n/strings.ts';

export interface ReportSheetProps {
  readonly report: (text: string) => Promise<void>;
  /** True if the reported message is end-to-end encrypted. */
  readonly isSealed?: boolean;
  readonly onClose: () => void;
}

const TEXT_MAX = 1_000;

export function ReportSheet({ report, isSealed, onClose }: ReportSheetProps): ReactNode {
  const id = useId();
  const notify = useToast();
  const [problem, setProblem] = useState<string | undefined>(undefined);
  const send = async (e: SubmitEvent<HTMLFormElement>): Promise<void> => {
    e.preventDefault();
    try {
      await report(readField(e.currentTarget, 'text').trim());
      onClose();
      notify(strings.reported);
    } catch (error) {
      setProblem(describeReason(getReason(error)));
    }
  };
  return (
    <Sheet title={strings.report} close={onClose}>
      <form className="sheet-body" onSubmit={(e) => void send(e)}>
        <div className="field">
          <label htmlFor={id}>{strings.whatIsWrong}</label>
          <textarea
            id={id}
            className="input"
            name="text"
            rows={3}
            dir="auto"
            maxLength={TEXT_MAX}
            required
            data-focus
            aria-describedby={`${id}-note`}
          />
          <p className="note" id={`${id}-note`}>
            {isSealed === true ? strings.reportSealedNote : strings.reportNote}
          </p>
        </div>
        {problem !== undefined && (
          <p className="error" role="alert">
            {problem}
          </p>
        )}
        <button type="submit" className="button primary">
          {strings.report}
        </button>
      </form>
    </Sheet>
  );
}
