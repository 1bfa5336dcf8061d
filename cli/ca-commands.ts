/**
 * `parley ca …`: issues the certificates that nodes use to authenticate each other, for operators who do not have their
 * own CA.
 */
import { statSync } from 'node:fs';
import { Command, InvalidArgumentError } from 'commander';
import type { NatsServerAddress } from '../cluster/links/nats/nats-files.ts';
import type { Authority } from '../cluster/links/node-certificates.ts';
import { ParleyError } from '../core/errors.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../platform/system/real-time.ts';
import { loadSettings, parsePositiveInteger } from './command-support.ts';
import { printMessage } from './output.ts';

const DAYS = 365;
const NATS_PORT = 4222;
const NATS_ROUTE_PORT_OFFSET = 2000;
const NATS_NODES = 4096;
const UINT16_MAX = 65_535;

interface IssueOptions {
  readonly authority?: string;
  readonly days: number;
}

export function caCommand(): Command {
  const ca = new Command('ca').description('manage the TLS certificates that authenticate nodes');
  ca.addCommand(createCommand());
  ca.addCommand(issueCommand());
  ca.addCommand(natsCommand());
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

function natsCommand(): Command {
  const command = new Command('nats')
    .description(
      'write the configuration and certificates of NATS servers for a very large cluster',
    )
    .argument('<folder>', 'output directory')
    .argument(
      '<servers...>',
      `each server’s host, or host:port (default port: ${NATS_PORT})`,
      addNatsServer,
    )
    .option(
      '--nodes <number>',
      'highest node number that may connect',
      parsePositiveInteger,
      NATS_NODES,
    )
    .option(
      '--authority <folder>',
      'directory from parley ca create (default: the CA derived from the key file)',
    )
    .option('--days <number>', 'validity period in days', parsePositiveInteger, DAYS);
  return command.action(
    async (
      folder: string,
      servers: NatsServerAddress[],
      options: IssueOptions & { nodes: number },
    ) => {
      const { loadAuthority } = await import('../cluster/links/certificate-files.ts');
      const { writeNatsFiles } = await import('../cluster/links/nats/nats-files.ts');
      const { authority: place, days } = options;
      const nodes = Math.min(options.nodes, UINT16_MAX);
      const authority = await (place === undefined
        ? loadDefaultAuthority(command)
        : loadAuthority(place));
      const secret = await loadSecret(command);
      const files = await writeNatsFiles(
        folder,
        { servers, nodes, secret, authority, days },
        REAL_CLOCK,
      );
      printMessage(
        [
          `Wrote files valid for ${days} days to ${folder}. They contain secrets. Copy the directory to each NATS server, and run that server’s command in it:`,
          ...files.map((file) => `  nats-server --config ${file}`),
          'Then restart the nodes one at a time with this setting:',
          `  PARLEY_LINKS_NATS_URL=${servers.map(({ host, port }) => `tls://${host}:${port}`).join(',')}`,
        ].join('\n'),
      );
    },
  );
}

function addNatsServer(
  text: string,
  earlier: readonly NatsServerAddress[] = [],
): NatsServerAddress[] {
  const [, host, port = NATS_PORT] = /^([\w.-]+)(?::([1-9]\d*))?$/.exec(text) ?? [];
  const routePort = Number(port) + NATS_ROUTE_PORT_OFFSET;
  if (host === undefined || routePort > UINT16_MAX)
    throw new InvalidArgumentError(
      `Use a host name or IPv4 address, with an optional port of at most ${UINT16_MAX - NATS_ROUTE_PORT_OFFSET}.`,
    );
  return [...earlier, { host, port: Number(port), routePort }];
}

/** Returns the CA that all nodes trust unless a different CA is configured. */
async function loadDefaultAuthority(command: Command): Promise<Authority> {
  const { deriveAuthority } = await import('../cluster/links/node-certificates.ts');
  return deriveAuthority(await loadSecret(command), REAL_CLOCK);
}

async function loadSecret(command: Command): Promise<Uint8Array> {
  const { openKeyFile } = await import('../storage-engine/key-file.ts');
  const { keyFile } = loadSettings(command);
  if (statSync(keyFile, { throwIfNoEntry: false }) === undefined)
    throw new ParleyError(
      'BAD_FIELD',
      `this command needs the cluster's key file, but ${keyFile} does not exist: run the command on a node, or point PARLEY_KEY_FILE at a copy`,
    );
  const { secret } = openKeyFile(keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
  return secret;
}
