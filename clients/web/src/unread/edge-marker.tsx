/** Points to the unread counts that are scrolled out of view. */
import type { ReactNode } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { type EdgeCount, formatCount } from './counts.ts';

interface EdgeMarkerProps extends EdgeCount {
  readonly edge: 'above' | 'below';
  readonly onShow: (index: number, block: ScrollLogicalPosition) => void;
}

export function EdgeMarker({ edge, count, nearest, onShow }: EdgeMarkerProps): ReactNode {
  if (count === 0) return null;
  return (
    <div className="side-edge" data-mark={edge}>
      <button type="button" onClick={() => onShow(nearest, 'center')}>
        <Icon name="down" size={14} />
        {strings.unreadBeyond[edge](formatCount(count))}
      </button>
    </div>
  );
}
