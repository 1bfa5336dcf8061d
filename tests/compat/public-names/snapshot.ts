/** Collects the public names from the source, and reads and writes the committed snapshot. */
import { readFileSync, writeFileSync } from 'node:fs';
import { REASONS } from '../../../core/portable/reasons.ts';
import { createConfigCommand } from '../../../platform/config/config.ts';
import { listFlags, listJsonKeys, loadCommands } from './cli-names.ts';
import {
  LIBRARY_ENTRY_POINTS,
  listLibraryNames,
  listSdkEntryPoints,
  listSdkTypes,
  listSdkValues,
} from './sdk-names.ts';
import {
  listClusterFlags,
  listGrpcMethods,
  listMetrics,
  listRoutes,
  listSettings,
} from './server-names.ts';
import { readServerSources } from './source-files.ts';
import { withProject } from './type-checker.ts';

export const KINDS = [
  'cli-command',
  'cli-flag',
  'cli-json-key',
  'error-reason',
  'grpc-method',
  'library',
  'metric',
  'route',
  'sdk-member',
  'sdk-type',
  'sdk-value',
  'setting',
] as const;
type Kind = (typeof KINDS)[number];

const SNAPSHOT = new URL('snapshot.txt', import.meta.url);

/** Returns lines in the snapshot's format: `<kind> <name>`. */
export async function collectNames(): Promise<ReadonlySet<string>> {
  const sources = readServerSources();
  const commands = await loadCommands();
  const entries = listSdkEntryPoints();
  const files = new Set([
    ...entries.values(),
    ...LIBRARY_ENTRY_POINTS.values(),
    ...commands.flatMap(({ action }) => action?.file ?? []),
  ]);
  const { types, members, library, keys } = withProject([...files], (project) => ({
    ...listSdkTypes(entries, project),
    library: listLibraryNames(project),
    keys: commands.flatMap((command) => listJsonKeys(command, project)),
  }));
  const start = { name: 'parley start', flags: listFlags(createConfigCommand('start')) };
  const cluster = { name: 'parley cluster', flags: listClusterFlags(sources) };
  const names: Record<Kind, readonly string[]> = {
    'cli-command': commands.map(({ name }) => name),
    'cli-flag': [...commands, start, cluster].flatMap(({ name, flags }) =>
      flags.map((flag) => `${name} ${flag}`),
    ),
    'cli-json-key': keys,
    'error-reason': Object.keys(REASONS),
    'grpc-method': await listGrpcMethods(),
    library,
    metric: listMetrics(sources),
    route: listRoutes(sources),
    'sdk-member': members,
    'sdk-type': types,
    'sdk-value': await listSdkValues(entries),
    setting: listSettings(),
  };
  return new Set(KINDS.flatMap((kind) => names[kind].map((name) => `${kind} ${name}`)));
}

export function readSnapshot(): readonly string[] {
  return readFileSync(SNAPSHOT, 'utf8').split(/\r?\n/).filter(Boolean);
}

export function writeSnapshot(lines: readonly string[]): void {
  writeFileSync(SNAPSHOT, `${lines.toSorted().join('\n')}\n`);
}
