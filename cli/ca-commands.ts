/**
 * `parley ca …`: issues the certificates that nodes use to authenticate each other, for operators who do not have their
 * own CA.
 */
import { Command } from 'commander';
import type { Authority } from '../cluster/links/node-certificates.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../platform/system/real-time.ts';
import { loadSettings, parsePositiveInteger } from './command-support.ts';
import { printMessage } from './output.ts';

const DAYS = 365;

interface IssueOptions {
  readonly authority?: string;
  readonly days: number;
}

export function caCommand(): Command {
  const ca = new Command('ca').description('manage the TLS certificates that authenticate nodes');
  ca.addCommand(createCommand());
  ca.addCommand(issueCommand());
  return ca;
}

function createCommand(): Command {
  return new Command('create')
    .description('create a certificate authority (CA) for node certificates')
    .argument('<folder>', 'output directory for ca.pem and its key, ca-key.pem')
    .action(async (folder: string) => {
      const { createAuthority } = await import('../cluster/links/certificate-files.ts');
      const keyFile = await createAuthority(folder, REAL_CLOCK);
      printMessage(
        `Created a certificate authority. Keep ${keyFile} off the servers: anyone who has it can issue node certificates.`,
      );
    });
}

function issueCommand(): Command {
  const command = new Command('issue')
    .description('issue or renew a node certificate')
    .argument('<folder>', 'output directory for cert.pem, key.pem and ca.pem')
    .option(
      '--authority <folder>',
      'directory from parley ca create (default: the CA derived from the key file)',
    )
    .option('--days <number>', 'validity period in days', parsePositiveInteger, DAYS);
  return command.action(async (folder: string, { authority: place, days }: IssueOptions) => {
    const { loadAuthority, writeNodeCertificate } = await import(
      '../cluster/links/certificate-files.ts'
    );
    const authority = await (place === undefined
      ? loadDefaultAuthority(command)
      : loadAuthority(place));
    await writeNodeCertificate(folder, { authority, days }, REAL_CLOCK);
    printMessage(
      `Wrote a certificate valid for ${days} days to ${folder}. The files must be owned by the user that runs the server.`,
    );
  });
}

/** Returns the CA that all nodes trust unless a different CA is configured. */
async function loadDefaultAuthority(command: Command): Promise<Authority> {
  const { deriveAuthority } = await import('../cluster/links/node-certificates.ts');
  const { openKeyFile } = await import('../storage-engine/key-file.ts');
  const { keyFile } = loadSettings(command);
  const { secret } = openKeyFile(keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
  return deriveAuthority(secret, REAL_CLOCK);
}
