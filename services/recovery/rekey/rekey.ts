/** `parley restore --new-key`: restores a backup into a staging directory, and writes the result under a new key. */
import { hkdfSync } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ParleyError } from '../../../core/errors.ts';
import type { SegmentTable } from '../../../storage-engine/contract.ts';
import { planAccounts, type RestorePlan } from '../backup/restore/restore-plan.ts';
import {
  assertDiskSpace,
  buildDataDirectory,
  restoreEverything,
  type RestoreOptions,
  type RestoreResult,
} from '../backup/restore/restore.ts';
import type { DataReport, ExposedSecrets, RekeyNodes } from './contract.ts';
import { endInvitations } from './end-invitations.ts';
import {
  assertDestinationEmpty,
  assertOldAuthorityUntrusted,
  type Environment,
  openNewKey,
} from './new-key.ts';
import { claimArchive, rekeyArchive } from './rekey-archive.ts';
import { assertDataStoresEmpty, stageData } from './rekey-data.ts';
import { rekeyStore } from './rekey-store.ts';

export interface RekeyOptions extends RestoreOptions {
  readonly newKeyFile: string;
  readonly env: Environment;
}

export interface RekeyReport extends DataReport {
  readonly newKeyFile: string;
  readonly usedLogEngine: boolean;
}

export interface RekeyResult extends RestoreResult {
  readonly rekey: RekeyReport;
}

interface Replacement {
  readonly options: RekeyOptions;
  readonly nodes: RekeyNodes;
  readonly table: SegmentTable | undefined;
  readonly storeBytes: number;
}

const STAGING = 'old';
const LOG_ENGINE_PASSWORD: ExposedSecrets = {
  kind: 'log engine passwords',
  count: 1,
  action: 'Change the password, because the old backups contain the URL of the log engine.',
};

export async function restoreUnderNewKey(options: RekeyOptions): Promise<RekeyResult> {
  const { config } = options.node;
  await assertDestinationEmpty(config, options.env);
  return buildDataDirectory(options, async (node, plan) => {
    assertHasAccountsAndFiles(plan);
    const storeBytes = await assertDiskSpace(options, plan, 2);
    const { path: newKeyFile, ...keys } = openNewKey(config, options.newKeyFile);
    const staging = join(node.config.dataDir, STAGING);
    const nodes = { ...keys, from: node.at(staging), to: node.withKey(newKeyFile) };
    mkdirSync(staging, { mode: 0o700 });
    await assertOldAuthorityUntrusted(node, nodes, newKeyFile);
    await assertDataStoresEmpty(nodes);
    const table = await node.openHistory();
    try {
      if (table !== undefined) await claimArchive(table, nodes.runId);
      const replacement = { options: { ...options, newKeyFile }, nodes, table, storeBytes };
      const result = await replaceKey(replacement, plan);
      nodes.to.recordUsedParts();
      return result;
    } finally {
      await table?.close();
    }
  });
}

/** The old stores cannot supply what the backup lacks, because they keep the old key. */
function assertHasAccountsAndFiles(plan: RestorePlan): void {
  const { base } = planAccounts(plan);
  if (base.accounts.length === 0)
    throw new ParleyError(
      'BAD_FIELD',
      'the backups contain no accounts, and --new-key needs them: create a backup on a node that has PARLEY_POSTGRES_URL',
    );
  if (base.omitsFiles === true)
    throw new ParleyError(
      'BAD_FIELD',
      'the backup contains no uploaded files, and --new-key needs them: create one backup with PARLEY_BACKUP_FILES=on',
    );
}

async function replaceKey(replacement: Replacement, plan: RestorePlan): Promise<RekeyResult> {
  const { options, nodes, storeBytes } = replacement;
  const { log, onProgress, newKeyFile } = options;
  const staged = await stageData(nodes, options);
  try {
    const restoreArchive = createArchiveStep(replacement);
    const restored = await restoreEverything(
      { ...options, node: staged.node, restoreArchive },
      plan,
    );
    if (restored.isPart)
      throw new ParleyError(
        'SHARD_UNAVAILABLE',
        `${options.backups.label} has only the shards of this node, and --new-key needs all of them: put the node-<number> folders of all nodes in one directory, or back up the running cluster`,
      );
    options.startStage?.('Ending invite links');
    const groups = await endInvitations(nodes.from, log);
    options.startStage?.('Encrypting conversations with the new key');
    const { usedLogEngine } = await rekeyStore(nodes, {
      ...{ log, onProgress, allBytes: storeBytes },
      externalKey: deriveExternalKey(nodes),
    });
    // A run cannot be repeated once `write` has marked the external stores as complete, so little may follow it.
    rmSync(nodes.from.config.dataDir, { recursive: true });
    const { secrets, notes } = await staged.write();
    const exposed = usedLogEngine ? [...secrets, LOG_ENGINE_PASSWORD] : secrets;
    const linkNote = `The invite links of groups and channels (${groups}) no longer work, because the old backups contain them. Ask their admins to create new links.`;
    const allNotes = groups > 0 ? [...notes, linkNote] : notes;
    const rekey = { newKeyFile, usedLogEngine, secrets: exposed, notes: allNotes };
    // The replacement has ended the sessions that the restore kept.
    const { sessions: _ended, ...result } = restored;
    return { ...result, rekey };
  } finally {
    await staged.close();
  }
}

/** The archive gets its new keys during the restore, because applying a revocation can read an archived message. */
function createArchiveStep({
  options: { log, onProgress },
  nodes,
  table,
}: Replacement): NonNullable<RestoreOptions['restoreArchive']> {
  return async ({ backups }, files) => {
    const { state } = nodes.from.createStorage(log);
    try {
      await state.open();
      return await rekeyArchive({
        ...{ state, backups, files, table, onProgress },
        shardCount: nodes.from.readCluster(nodes.oldSecret).shards,
        externalKey: deriveExternalKey(nodes),
      });
    } finally {
      await state.close();
    }
  };
}

/** The key is derived instead of random, so that a repeated run writes the same records to Cassandra. */
function deriveExternalKey({ newSecret }: RekeyNodes): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', newSecret, '', 'parley.cluster.external.v1', 32));
}
