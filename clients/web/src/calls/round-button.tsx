import type { ReactNode } from 'react';
import { Icon, type IconName } from '@parley/react/internal/ui/icons.tsx';

interface RoundButtonProps {
  readonly icon: IconName;
  readonly label: string;
  /** `off` strikes through the icon. */
  readonly tone?: 'accept' | 'end' | 'on' | 'off' | undefined;
  readonly hasCaption?: boolean;
  readonly disabled?: boolean;
  readonly onClick: () => void;
}

export function RoundButton({
  icon,
  label,
  tone,
  hasCaption,
  ...button
}: RoundButtonProps): ReactNode {
  return (
    <button type="button" className="call-button" aria-label={label} title={label} {...button}>
      <span data-tone={tone}>
        <Icon name={icon} size={24} />
      </span>
      {hasCaption && label}
    </button>
  );
}
