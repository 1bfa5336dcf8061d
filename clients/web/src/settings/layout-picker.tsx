/** The choice between the two layouts. */
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { type Layout, useLayout } from '@parley/react/internal/ui/layout.ts';
import { strings } from '../i18n/strings.ts';
import { useNotifications } from '../notifications/current.ts';
import { cacheLayout } from './layout-cache.ts';

const LAYOUTS: readonly Layout[] = ['workspace', 'messenger'];

export function LayoutPicker(): ReactNode {
  const client = useClient();
  const settings = useNotifications()?.settings;
  const current = useLayout();
  const [hasFailed, setFailed] = useState(false);
  const choose = (layout: Layout): void => {
    setFailed(false);
    cacheLayout(layout);
    // The settings are not open until the first connection.
    const saving =
      settings?.update({ layout }) ?? client.call('Notifications.UpdateSettings', { layout });
    saving.catch(() => {
      cacheLayout(current);
      setFailed(true);
    });
  };
  return (
    <>
      <div className="choice" role="radiogroup" aria-label={strings.layout}>
        {LAYOUTS.map((layout) => (
          <label key={layout}>
            <input
              type="radio"
              name="layout"
              checked={layout === current}
              onChange={() => choose(layout)}
            />
            <span>{strings.layouts[layout]}</span>
          </label>
        ))}
      </div>
      <p className={hasFailed ? 'error' : 'note'} role="status">
        {hasFailed ? strings.layoutNotSaved : strings.layoutNotes[current]}
      </p>
    </>
  );
}
