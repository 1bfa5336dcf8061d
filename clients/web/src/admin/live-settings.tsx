/**
 * The settings page. Settings that take effect without a restart are editable. For the other settings, the page shows
 * where the value comes from.
 */
import { type ReactNode, useId, useState } from 'react';
import { useToast } from '../status/toasts.tsx';
import type { Setting } from './contract.ts';
import { useQuery, useAdmin } from './admin-client.ts';
import { ActionButton, Section, ErrorMessage } from './components.tsx';
import { useAdminRoute } from './route.ts';
import { SearchField } from './search-field.tsx';
import { adminStrings } from './admin-strings.ts';

export function LiveSettings(): ReactNode {
  const { answer, error, refetch } = useQuery<{ settings?: Setting[] }>('ListSettings');
  const { search = '' } = useAdminRoute().query;
  const wanted = search.toLowerCase();
  const fitting = (answer?.settings ?? []).filter(({ name, doc = '' }) =>
    `${name} ${doc}`.toLowerCase().includes(wanted),
  );
  const live = fitting.filter((setting) => setting.live === true);
  const fixed = fitting.filter((setting) => setting.live !== true);
  return (
    <>
      <p className="note">{adminStrings.settingsWhy}</p>
      <SearchField page="settings" name="search" label={adminStrings.findSetting} />
      <ErrorMessage text={error} onRetry={refetch} />
      {live.length > 0 && (
        <Section title={adminStrings.liveSettings}>
          <ul className="admin-rows">
            {live.map((setting) => (
              <LiveSetting
                key={`${setting.name} ${setting.value ?? ''}`}
                setting={setting}
                onChange={refetch}
              />
            ))}
          </ul>
        </Section>
      )}
      {fixed.length > 0 && (
        <Section title={adminStrings.atStartOnly}>
          <ul className="admin-rows">
            {fixed.map((setting) => (
              <li key={setting.name} className="admin-row">
                <SettingDescription setting={setting} />
                <code className="admin-value">{setting.value}</code>
              </li>
            ))}
          </ul>
        </Section>
      )}
    </>
  );
}

function SettingDescription({ setting, id }: { setting: Setting; id?: string }): ReactNode {
  const { name, doc, origin = 'default' } = setting;
  return (
    <span className="stack grow">
      <code id={id}>{name}</code>
      <span className="under">{doc}</span>
      <span className="under">{adminStrings.origins[origin] ?? origin}</span>
    </span>
  );
}

function LiveSetting({ setting, onChange }: { setting: Setting; onChange: () => void }): ReactNode {
  const operator = useAdmin();
  const notify = useToast();
  const id = useId();
  const { name, value = '', origin, type, choices = [] } = setting;
  const [typed, setTyped] = useState(value);
  const change = async (request: object): Promise<void> => {
    await operator.call('SetSettings', request);
    notify(adminStrings.saved);
    onChange();
  };
  return (
    <li className="admin-row">
      <SettingDescription setting={setting} id={id} />
      {type === 'choice' ? (
        <select
          className="input admin-value"
          aria-labelledby={id}
          value={typed}
          onChange={(e) => setTyped(e.target.value)}
        >
          {choices.map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : (
        <input
          className="input admin-value"
          aria-labelledby={id}
          value={typed}
          inputMode={type === 'integer' ? 'numeric' : 'text'}
          onChange={(e) => setTyped(e.target.value)}
        />
      )}
      {typed !== value && (
        <ActionButton
          label={adminStrings.save}
          act={() => change({ set: [`${name}=${typed.trim()}`] })}
        />
      )}
      {typed === value && origin === 'settings' && (
        <ActionButton label={adminStrings.takeBack} act={() => change({ unset: [name] })} />
      )}
    </li>
  );
}
