/** The frame of a hint that only a message's sender sees. */
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import './sender-hints.css';

export function Hint({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <div className="sender-hint" role="status">
      <p className="sender-hint-title">{strings.hints.onlyYou}</p>
      {children}
    </div>
  );
}
