/** The keyboard shortcut help (Ctrl+/). */
import type { ReactNode } from 'react';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { strings } from '../i18n/strings.ts';

export function ShortcutHelp({ close }: { close: () => void }): ReactNode {
  return (
    <Sheet title={strings.keyboard} close={close}>
      <div className="sheet-body" tabIndex={0}>
        <dl className="keys">
          {strings.keys.map((line) => (
            <div key={line[0]}>
              <dt>
                <kbd>{line[0]}</kbd>
              </dt>
              <dd>{line[1]}</dd>
            </div>
          ))}
        </dl>
      </div>
    </Sheet>
  );
}
