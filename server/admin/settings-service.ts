/** The admin.v1 handlers for settings. */
import type { Clock } from '../../core/clock.ts';
import type { Fields } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/admin/v1/settings_pb.ts';
import type { PgSettings } from '../../services/identity/adapters/pg-settings.ts';
import { CONFIG_TABLE, type Config } from '../config/config-table.ts';
import { configNames, envNameOf, textOf } from '../config/config.ts';
import type { ConfigEntry } from '../config/config-entry.ts';
import { isLive, type LiveSettings } from '../live/live-settings.ts';
import type { AdminHandlers } from '../../services/admin/admin-calls.ts';

export interface SettingsServiceParts {
  readonly live: LiveSettings;
  /** Rejects while the accounts database is unavailable. */
  readonly store: () => Promise<PgSettings>;
  /** Makes this node reload the settings immediately. */
  readonly look: () => Promise<void>;
  readonly clock: Clock;
}

export function settingsHandlers({
  live,
  store,
  look,
  clock,
}: SettingsServiceParts): Pick<AdminHandlers, 'listSettings' | 'setSettings'> {
  return {
    listSettings: listing(live),
    setSettings: async ({ set, unset }) => {
      await look();
      const changes = live.planned(set, unset);
      const named = [...changes].map(([name, value]) => [envNameOf(name), value] as const);
      await (await store()).write(new Map(named), clock.nowMs());
      await look();
      return { settings: [...changes.keys()].map((name) => settingOf(live, name)) };
    },
  };
}

export function listing(live: LiveSettings): AdminHandlers['listSettings'] {
  return async ({ setOnly }) => {
    const changed = new Set(live.set.map(({ name }) => name));
    const names = configNames().filter((name) => !setOnly || changed.has(envNameOf(name)));
    return { settings: names.map((name) => settingOf(live, name)) };
  };
}

function settingOf(live: LiveSettings, setting: keyof Config): Fields<pb.Setting> {
  const entry: ConfigEntry = CONFIG_TABLE[setting];
  const name = envNameOf(setting);
  const changed = live.set.find((one) => one.name === name);
  const unsetOrigin = live.origins[setting];
  const isSecret = entry.type === 'secret';
  return {
    name,
    value: isSecret ? '' : textOf(live.config[setting]),
    origin: changed?.value === undefined ? unsetOrigin : 'settings',
    live: isLive(setting),
    setTimeMs: changed?.timeMs ?? 0,
    unsetValue: isSecret ? '' : textOf(live.started[setting]),
    unsetOrigin,
    type: entry.type,
    unit: entry.unit,
    ...(entry.type === 'integer' ? { min: entry.min, max: entry.max } : {}),
    choices: entry.type === 'choice' ? entry.choices : [],
    doc: entry.doc,
  };
}
