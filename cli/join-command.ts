/** `parley join <code>`: adds this machine to a running cluster as a node. */
import { existsSync } from 'node:fs';
import { Command } from 'commander';
import { REAL_CLOCK } from '../services/system/real-time.ts';
import { loadSettings } from './command-support.ts';
import { printMessage } from './output.ts';

const CERTIFICATE = [
  'PARLEY_NODE_TLS_CERT_FILE',
  'PARLEY_NODE_TLS_KEY_FILE',
  'PARLEY_NODE_TLS_CA_FILE',
];

export function joinCommand(): Command {
  const command = new Command('join')
    .description('join this machine to a cluster using a code from "parley node add"')
    .argument('<code>', 'single-use join code, valid for 10 minutes');
  return command.action(async (code: string) => {
    const { joinCluster } = await import('../server/join/new-node.ts');
    const { settings, settingsFile, keyFile } = await joinCluster(code, loadSettings(command), () =>
      REAL_CLOCK.nowMs(),
    );
    const named = (name: string): string => settings[name] ?? '';
    printMessage(`This machine is now node ${named('PARLEY_NODE_ID')}. Two files were written:`);
    printMessage(`  ${keyFile}  the cluster key: anyone who has it can read all data`);
    printMessage(
      `  ${settingsFile}  the settings that parley start reads; environment variables override them`,
    );
    const files = Object.entries(settings).filter(([name]) => name.endsWith('_FILE'));
    const missing = files.filter(([, file]) => !existsSync(file));
    if (missing.length > 0) {
      printMessage('The settings refer to files that do not exist yet:');
      for (const [name, file] of missing) printMessage(`  ${name}=${file}`);
    }
    if (missing.some(([name]) => CERTIFICATE.includes(name)))
      printMessage('Get a certificate for this node from your CA, or with parley ca issue.');
    printMessage(
      'Run parley start. Then, if parley node add printed a new node list, set it on the other nodes and restart them one at a time.',
    );
  });
}
