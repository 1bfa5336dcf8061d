/** The buttons below a bot or system message. A pressed button stays pending until the server has recorded the press. */
import type { MessageRow } from '@parley/sdk';
import { type ReactNode, useState } from 'react';
import { useIsReadOnly } from '../chat/use-title.ts';
import { useToast } from '../ui/toasts.tsx';
import { getReason, describeReason } from '../text/reason-text.ts';

interface ButtonsProps {
  readonly row: MessageRow;
  readonly isActive: boolean;
  readonly press: (sequence: number, buttonId: string) => Promise<void>;
}

export function Buttons({ row, isActive, press }: ButtonsProps): ReactNode {
  const isReadOnly = useIsReadOnly();
  const showToast = useToast();
  const [pressed, setPressed] = useState<string | undefined>(undefined);
  const { sequence } = row;
  const choose = async (id: string): Promise<void> => {
    if (sequence === undefined) return;
    setPressed(id);
    try {
      await press(sequence, id);
    } catch (error) {
      showToast(describeReason(getReason(error)));
    }
    setPressed(undefined);
  };
  return (
    <div className="bot-buttons">
      {row.content?.buttons?.map(({ buttons = [] }, i) => (
        <div key={i}>
          {buttons.map(({ id, label }) => (
            <button
              type="button"
              key={id}
              tabIndex={isActive ? 0 : -1}
              aria-busy={pressed === id}
              disabled={isReadOnly || sequence === undefined || pressed !== undefined}
              onClick={() => void choose(id)}
            >
              <span className="clip">{label}</span>
            </button>
          ))}
        </div>
      ))}
    </div>
  );
}
