/** A labeled switch with an explanation. */
import { type ReactNode, useId } from 'react';

interface SettingSwitchProps {
  readonly label: string;
  readonly note?: string;
  readonly isDisabled?: boolean;
  readonly isOn: boolean;
  readonly onChange: (isOn: boolean) => void;
}

export function SettingSwitch(props: SettingSwitchProps): ReactNode {
  const { label, note, isOn, isDisabled, onChange } = props;
  const id = useId();
  return (
    <div className="setting">
      <span className="grow">
        {label}
        {note && (
          <span className="note" id={id}>
            {note}
          </span>
        )}
      </span>
      <button
        type="button"
        role="switch"
        className="switch"
        aria-checked={isOn}
        aria-label={label}
        aria-describedby={note && id}
        disabled={isDisabled}
        onClick={() => onChange(!isOn)}
      />
    </div>
  );
}
