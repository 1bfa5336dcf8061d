/** Reports a user or message to the server's operators. */
import { type ReactNode, useId } from 'react';
import { REPORT_TEXT_MAX } from '@parley/sdk/portable/limits';
import { Sheet } from '../ui/sheet.tsx';
import { useToast } from '../ui/toasts.tsx';
import { readField } from '../text/form-text.ts';
import { strings } from '../i18n/strings.ts';
import { useAction } from '../ui/use-action.ts';
import { ErrorMessage } from '../ui/error-message.tsx';

export interface ReportSheetProps {
  readonly report: (text: string) => Promise<void>;
  /** True if the reported message is end-to-end encrypted. */
  readonly isSealed?: boolean;
  readonly onClose: () => void;
}

export function ReportSheet({ report, isSealed, onClose }: ReportSheetProps): ReactNode {
  const id = useId();
  const notify = useToast();
  const { submit, error: problem } = useAction();
  const send = submit(async (form) => {
    await report(readField(form, 'text').trim());
    onClose();
    notify(strings.reported);
  });
  return (
    <Sheet title={strings.report} close={onClose}>
      <form className="sheet-body" onSubmit={send}>
        <div className="field">
          <label htmlFor={id}>{strings.whatIsWrong}</label>
          <textarea
            id={id}
            className="input"
            name="text"
            rows={3}
            dir="auto"
            maxLength={REPORT_TEXT_MAX}
            required
            data-focus
            aria-describedby={`${id}-note`}
          />
          <p className="note" id={`${id}-note`}>
            {isSealed === true ? strings.reportSealedNote : strings.reportNote}
          </p>
        </div>
        <ErrorMessage text={problem} />
        <button type="submit" className="button primary">
          {strings.report}
        </button>
      </form>
    </Sheet>
  );
}
