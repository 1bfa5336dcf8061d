/** `parley join <code>` and `parley start --join <code>`: set up this machine as a node of a running cluster. */
import { existsSync } from 'node:fs';
import { Command } from 'commander';
import { getSettingsPath } from '../platform/config/settings-file.ts';
import { REAL_CLOCK } from '../platform/system/real-time.ts';
import {
  assertSettingsFileIsRead,
  getGlobalFlags,
  loadSettingsWithFlags,
} from './command-support.ts';
import { printMessage } from './output.ts';

const CERTIFICATE = [
  'PARLEY_NODE_TLS_CERT_FILE',
  'PARLEY_NODE_TLS_KEY_FILE',
  'PARLEY_NODE_TLS_CA_FILE',
];

export function joinCommand(): Command {
  const command = new Command('join')
    .description(
      'set up this machine with a code from "parley node add", without starting the node',
    )
    .argument('<code>', 'single-use join code, valid for 10 minutes');
  return command.action(async (code: string) => {
    await redeemCode(code, getGlobalFlags(command));
    printMessage('Run parley start.');
  });
}

/** Implements `parley start --join`. The code may stay in a service's command line, so later starts ignore it. */
export async function joinBeforeStart(code: string, flags: readonly string[]): Promise<void> {
  const { dataDir, keyFile, clusterNodes, nodeId } = loadSettingsWithFlags(flags);
  if (clusterNodes.length > 0 && existsSync(keyFile) && existsSync(getSettingsPath(dataDir)))
    printMessage(`This machine has already joined as node ${nodeId}, so the code is ignored.`);
  else await redeemCode(code, flags);
}

async function redeemCode(code: string, flags: readonly string[]): Promise<void> {
  assertSettingsFileIsRead(flags);
  const config = loadSettingsWithFlags(flags);
  const { joinCluster } = await import('../cluster/join/new-node.ts');
  const { settings, settingsFile, keyFile } = await joinCluster(code, config, () =>
    REAL_CLOCK.nowMs(),
  );
  printMessage(`This machine is now node ${settings['PARLEY_NODE_ID']}. Two files were written:`);
  printMessage(`  ${keyFile}  the cluster key: anyone who has it can read all data`);
  printMessage(
    `  ${settingsFile}  the settings that parley start reads; environment variables override them`,
  );
  printMessage('Keep a copy of both elsewhere: a restore needs them, and backups contain neither.');
  const files = Object.entries(settings).filter(([name]) => name.endsWith('_FILE'));
  const missing = files.filter(([, file]) => !existsSync(file));
  if (missing.length > 0) {
    printMessage('The settings refer to files that do not exist yet:');
    for (const [name, file] of missing) printMessage(`  ${name}=${file}`);
  }
  if (missing.some(([name]) => CERTIFICATE.includes(name)))
    printMessage('Get a certificate for this node from your CA, or with parley ca issue.');
}
