/** Asks whether to delete a message for this user or for everyone. Neither can be undone. */
import type { ReactNode } from 'react';
import { Sheet } from '../ui/sheet.tsx';
import { strings } from '../i18n/strings.ts';

export interface DeleteSheetProps {
  readonly ways: readonly ('me' | 'all')[];
  readonly remove: (scope: 'me' | 'all') => void;
  readonly close: () => void;
}

export function DeleteSheet({ ways, remove, close }: DeleteSheetProps): ReactNode {
  return (
    <Sheet title={strings.askDelete} close={close}>
      <div className="sheet-body">
        {ways.toReversed().map((scope, i) => (
          <div className="section" key={scope}>
            <button
              type="button"
              className="button danger"
              {...(i === 0 ? { 'data-focus': true } : {})}
              onClick={() => {
                close();
                remove(scope);
              }}
            >
              {strings.deleteFor[scope]}
            </button>
            <p className="note">{strings.deleteForMore[scope]}</p>
          </div>
        ))}
        <button type="button" className="button" onClick={close}>
          {strings.keep}
        </button>
      </div>
    </Sheet>
  );
}
