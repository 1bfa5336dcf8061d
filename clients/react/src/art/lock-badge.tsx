/** The lock icon shown next to an encrypted conversation's name. */
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { Icon } from '../ui/icons.tsx';

export function LockBadge(): ReactNode {
  return (
    <span className="lock-mark" title={strings.encrypted}>
      <Icon name="lock" size={15} />
      <span className="sr-only"> ({strings.encrypted})</span>
    </span>
  );
}
