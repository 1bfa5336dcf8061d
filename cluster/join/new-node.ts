/** Implements `parley join` on a new machine: fetches the settings and the key file, and writes both to disk. */
import { existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ParleyError } from '../../core/errors.ts';
import { createExclusive } from '../../storage-engine/exclusive-file.ts';
import { CLUSTER_FILE } from '../../platform/data-directory/cluster.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { getSettingsPath, formatSettings } from '../../platform/config/settings-file.ts';
import { requestJoin } from '../links/join-protocol.ts';
import { parseCode, deriveCipher } from '../links/join-code.ts';
import type { JoinPayload } from './shared-settings.ts';

export interface JoinResult {
  /** Keyed by environment variable name. */
  readonly settings: Readonly<Record<string, string>>;
  readonly settingsFile: string;
  readonly keyFile: string;
}

/** If any of the node's files already exist, fails without using up the code. */
export async function joinCluster(
  text: string,
  { dataDir, keyFile }: Pick<Config, 'dataDir' | 'keyFile'>,
  nowMs: () => number,
): Promise<JoinResult> {
  const code = parseCode(text);
  const settingsFile = getSettingsPath(dataDir);
  for (const file of [keyFile, settingsFile, join(dataDir, CLUSTER_FILE)])
    if (existsSync(file)) throw fileExistsError(file);
  const sealed = await requestJoin(code, nowMs);
  const { settings, keyFile: key } = parseJoinPayload(deriveCipher(code.secret).unwrap(sealed));
  for (const [file, content] of [
    [keyFile, key],
    [settingsFile, formatSettings(settings)],
  ] as const) {
    mkdirSync(dirname(file), { recursive: true });
    if (!createExclusive(file, content)) throw fileExistsError(file);
  }
  return { settings, settingsFile, keyFile };
}

function fileExistsError(file: string): ParleyError {
  return new ParleyError(
    'BAD_FIELD',
    `${file} already exists and was not overwritten: a node has been set up here. Specify another directory with --data-dir, or move the old files aside`,
  );
}

/** Parses the decrypted payload, which came from a node in the cluster. */
function parseJoinPayload(opened: Uint8Array): JoinPayload {
  // Only a node that has the code's secret could have encrypted this payload.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return JSON.parse(Buffer.from(opened).toString()) as JoinPayload;
}
