import type { ReactNode } from 'react';
import { Icon } from '../ui/icons.tsx';

interface ProgressRingProps {
  /** From 0 to 1. */
  readonly done: number;
  /** Whether a click on the surrounding button cancels the download. */
  readonly canCancel?: boolean;
}

/** A short arc shows that a download has started before its first bytes arrive. */
const ARC_MIN = 0.06;

/** Decorative. The surrounding control has the accessible name. */
export function ProgressRing({ done, canCancel = false }: ProgressRingProps): ReactNode {
  const ring = { cx: 16, cy: 16, r: 14, pathLength: 1 };
  return (
    <span className="progress-ring" data-waiting={done === 0} aria-hidden="true">
      <svg viewBox="0 0 32 32">
        <circle {...ring} opacity={0.25} />
        <circle {...ring} strokeDasharray={`${Math.max(ARC_MIN, done)} 1`} />
      </svg>
      {canCancel && <Icon name="close" size={14} />}
    </span>
  );
}
