/**
 * Displays a number or code for users to compare or type. The characters are grouped and laid out the same way on every
 * screen.
 */
import { splitIntoGroups } from '@parley/sdk/internal';
import type { ReactNode } from 'react';

interface GroupedCodeProps {
  /** Letters and digits. Any separators are ignored. */
  readonly text: string;
  readonly size: 4 | 5;
  readonly columns: 3 | 4;
}

export function GroupedCode({ text, size, columns }: GroupedCodeProps): ReactNode {
  return (
    <p className="grouped" data-columns={columns} dir="ltr" translate="no">
      {splitIntoGroups(text, size).map((group, i) => (
        // The space keeps the groups separate when the text is copied.
        <span key={i}>{group} </span>
      ))}
    </p>
  );
}
