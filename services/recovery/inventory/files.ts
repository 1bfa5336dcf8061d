/** Declares everything that Parley stores outside PostgreSQL. In a name, `*` stands for any text. */
import { OWNER_MARKER } from '../../media/ports.ts';
import type { StateKind } from '../../../platform/service/tables.ts';

type Declarations = Readonly<Record<string, StateKind>>;

/** The entries at the top of a data directory. The first match applies. */
const DATA_ENTRIES: Declarations = {
  '*.tmp': 'temporary',
  '*.log': 'temporary',
  '*.sock': 'temporary',
  'lock*': 'temporary',
  'store-0': 'durable',
  postgres: 'durable',
  media: 'durable',
  'cluster.json': 'durable',
  'node-number': 'durable',
  'history-archived': 'durable',
  removed: 'durable',
  'run.json': 'durable',
  'nodes.json': 'durable',
  'checkpoints.json': 'durable',
  'addresses.json': 'durable',
  'cluster-map.json': 'derived',
  'known-applications.json': 'derived',
  'known-keys.json': 'derived',
  'settings.json': 'derived',
  'stores.json': 'temporary',
  'known-writes.json': 'temporary',
  'used.json': 'temporary',
  'backups.json': 'temporary',
  'postgres.*': 'temporary',
  'admin.new': 'temporary',
  backup: 'temporary',
  founding: 'temporary',
  joining: 'temporary',
  recovering: 'temporary',
  restoring: 'temporary',
};

/** The durable folders that startup would recreate empty, each with a file name that proves that it is present. */
export const REQUIRED_FOLDERS: Readonly<Record<string, RegExp>> = {
  'store-0/keys': /\.state\.key$/,
  'store-0/wal': /\.wal$/,
  postgres: /^PG_VERSION$/,
};

/** The areas of a file store, by path in its directory or key in its bucket. */
export const FILE_AREAS: Readonly<
  Record<
    'imports' | 'files' | 'uploads' | 'pieces' | 'snapshots' | 'owner',
    { readonly kind: StateKind; readonly path: RegExp }
  >
> = {
  /** The export that an import job is reading. */
  imports: { kind: 'temporary', path: /^(\w\w\/)?import-[\da-f-]{36}(\.\d+)?$/ },
  /** Originals and renditions. `listRecordedFiles` lists them. `.unlinked` marks a file whose links have ended. */
  files: { kind: 'durable', path: /^(\w\w\/)?([\w-]+-)?[\da-f-]{36}(\.\d+)?(\.unlinked)?$/ },
  uploads: { kind: 'temporary', path: /^\w\w\/[\w-]+\.\d+\.part(\.\w+)*$/ },
  /** In a directory, the pieces of an upload belong to `uploads`. */
  pieces: { kind: 'temporary', path: /^pieces\// },
  /** A log engine is trimmed up to these snapshots, so a migration moves them. A backup holds the brokers' state instead. */
  snapshots: { kind: 'derived', path: /^snapshots\// },
  owner: { kind: 'temporary', path: new RegExp(`^${OWNER_MARKER}`) },
};

/** The stores in other systems, by the setting that names them. A migration leaves them in place. */
export const EXTERNAL_STORES: Readonly<
  Record<string, { readonly kind: StateKind; readonly contents: string }>
> = {
  PARLEY_LOG_URL: { kind: 'durable', contents: 'message log' },
  PARLEY_HISTORY_URL: { kind: 'durable', contents: 'history archive' },
  PARLEY_SEARCH_URL: { kind: 'derived', contents: 'search index' },
  PARLEY_KAFKA_URL: { kind: 'derived', contents: 'event stream' },
  PARLEY_PUSH_REDIS_URL: { kind: 'derived', contents: 'unread counts' },
  PARLEY_REDIS_URL: { kind: 'temporary', contents: 'rate limit and presence data' },
};

/** Returns undefined if the entry is not declared. */
export function classifyDataEntry(name: string): StateKind | undefined {
  return Object.entries(DATA_ENTRIES).find(([pattern]) => {
    const [start = '', end] = pattern.split('*');
    return end === undefined ? name === start : name.startsWith(start) && name.endsWith(end);
  })?.[1];
}

/** Whether a backup contains this top-level file. Derived files are included, because a node reads them before it can rebuild them. */
export function isBackedUp(name: string): boolean {
  return classifyDataEntry(name) !== 'temporary';
}
