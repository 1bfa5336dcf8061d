/** A labeled switch with an explanation. */
import { type ReactNode, useId } from 'react';

interface SettingSwitchProps {
  readonly label: string;
  readonly note: string;
  readonly isOn: boolean;
  readonly onChange: (isOn: boolean) => void;
}

export function SettingSwitch({ label, note, isOn, onChange }: SettingSwitchProps): ReactNode {
  const id = useId();
  return (
    <div className="setting">
      <span className="grow">
        {label}
        <span className="note" id={id}>
          {note}
        </span>
      </span>
      <button
        type="button"
        role="switch"
        className="switch"
        aria-checked={isOn}
        aria-label={label}
        aria-describedby={id}
        onClick={() => onChange(!isOn)}
      />
    </div>
  );
}
