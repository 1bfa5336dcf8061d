/** The setting that puts the shards' logs on an engine; part of the one table (config-table.ts). */
import type { EntryOf } from './config-entry.ts';
import { isLogUrl } from './open-log-engine.ts';
import type { Secret } from './secret.ts';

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
    doc: 'The [engine](LOG-ENGINES.md) that keeps the logs of a new cluster, the same on all its nodes. Logs that exist go there by `parley log move` alone, and remember the address; this setting then stands in its place. Empty: the nodes keep the logs themselves, or use the address that they remember.',
  },
};
