/** The setting for storing the shards' logs on a storage engine. Part of the configuration table (config-table.ts). */
import type { EntryOf } from './config-entry.ts';
import { isLogUrl } from '../storage/open-log-engine.ts';
import type { Secret } from '../../services/system/secret.ts';

export interface LogConfig {
  readonly logUrl: Secret;
}

export const LOG_SETTINGS: { readonly [N in keyof LogConfig]: EntryOf<LogConfig[N]> } = {
  logUrl: {
    type: 'secret',
    default: '',
    unit: 'postgres:// or kafka:// URL',
    pattern: { test: (text) => text === '' || isLogUrl(text) },
    reloadable: false,
    doc: 'URL of the [log engine](../operate/log-engines.md) for a new cluster. Must be the same on every node. To migrate existing logs, use `parley log move`, which saves the address; this setting then overrides the saved address. If empty, nodes use the saved address or store the logs locally.',
  },
};
