/** Describes the result of `parley restore --new-key`, and the steps that remain. */
import type { Config } from '../platform/config/config.ts';
import { getBackupDestination } from '../platform/config/backup-destination.ts';
import type { RekeyReport } from '../services/recovery/rekey/rekey.ts';

type Settings = Pick<Config, 'keyFile' | 'backupTo' | 'clusterNodes' | 'linksNatsUrl'>;

export function formatRekeyReport(report: RekeyReport, config: Settings): string[] {
  const secrets = report.secrets.filter(({ count }) => count > 0);
  return [
    `The restored data is encrypted with the new key in ${report.newKeyFile}. The old key file, backups and stores were not changed.`,
    ...report.notes,
    'Before you start the server:',
    ...number(listStepsBeforeStart(report, config)),
    'Once the server runs:',
    ...number([
      'Run "parley backup to" and "parley backup test". You have no backup under the new key until then.',
      `Delete the old backups, data directories, external stores${report.usedLogEngine ? ', log engine data' : ''} and key file. The old key still opens them.`,
    ]),
    'Replace these secrets, because the old key may have exposed them:',
    ...secrets.map(({ kind, count, action }) => `  - ${kind} (${count}): ${action}`),
    '  - credentials in your settings: If they were stored near the old key file, change them at their providers.',
  ];
}

function listStepsBeforeStart(
  { newKeyFile, usedLogEngine }: RekeyReport,
  config: Settings,
): string[] {
  const steps = [
    `Save a copy of ${newKeyFile} in a safe place, and update your saved settings. The data cannot be read without this key.`,
    `Set PARLEY_KEY_FILE=${newKeyFile}${config.clusterNodes.length > 0 ? ', and give every other node a copy of that file' : ''}. Keep the settings of the new stores that this command used.`,
  ];
  if (getBackupDestination(config) === '')
    steps.push(
      'Set PARLEY_BACKUP_TO to a new folder. The old folder accepts no backups under the new key.',
    );
  if (config.linksNatsUrl.length > 0)
    steps.push(
      'Run "parley ca nats" with the new key file, and restart the NATS servers with the new files.',
    );
  if (usedLogEngine)
    steps.push(
      'Leave PARLEY_LOG_URL unset. To use a log engine again, run "parley log move" with a new schema or topic prefix later.',
    );
  return steps;
}

function number(steps: readonly string[]): string[] {
  return steps.map((step, i) => `  ${i + 1}. ${step}`);
}
