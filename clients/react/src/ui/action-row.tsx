/** An action row in the details panel for a user or conversation. */
import type { ReactNode } from 'react';
import { Icon, type IconName } from './icons.tsx';

interface ActionRowProps {
  readonly icon: IconName;
  readonly label: string;
  readonly onClick: () => void;
  readonly disabled?: boolean;
  /** True for a destructive action. */
  readonly isDestructive?: boolean;
}

export function ActionRow({
  icon,
  label,
  onClick,
  disabled = false,
  isDestructive,
}: ActionRowProps): ReactNode {
  return (
    <button
      type="button"
      className={isDestructive === true ? 'act-row danger' : 'act-row'}
      disabled={disabled}
      onClick={onClick}
    >
      <Icon name={icon} />
      {label}
    </button>
  );
}
