/** Sets the status that other users see: online, away, busy or invisible. Hidden if the server has presence turned off. */
import type { OwnStatus } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useCallback } from 'react';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { useRequest } from '@parley/react/internal/ui/use-request.ts';
import { describeError } from '@parley/react/internal/text/reason-text.ts';
import { strings } from '../i18n/strings.ts';

const STATUSES = ['online', 'away', 'busy', 'invisible'] as const;

export function StatusPicker(): ReactNode {
  const client = useClient();
  const { value: status, update } = useRequest(useCallback(() => client.me.status(), [client]));
  const { run, error: note } = useAction((error) => {
    if (status !== undefined) update(() => status);
    return describeError(error);
  });
  if (status === undefined) return null;
  const choose = (choice: OwnStatus): void => {
    update(() => choice);
    run(() => client.me.setStatus(choice), choice);
  };
  return (
    <fieldset className="section plain">
      <legend>{strings.ownStatus}</legend>
      <div className="choice four">
        {STATUSES.map((choice) => (
          <label key={choice}>
            <input
              type="radio"
              name="status"
              checked={status === choice}
              onChange={() => choose(choice)}
            />
            <span>{strings.ownStatuses[choice]}</span>
          </label>
        ))}
      </div>
      <p className="note" role="status">
        {note || (status === 'invisible' ? strings.invisibleNote : '')}
      </p>
    </fieldset>
  );
}
