/** The configuration and certificates of a NATS cluster, which `parley ca nats` writes. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Clock } from '../../../core/clock.ts';
import { writeFileAtomic } from '../../../platform/system/atomic-write.ts';
import { generateAuthority, issueCertificate, type Authority } from '../node-certificates.ts';
import {
  NATS_SERVER_NAME,
  deriveNatsPassword,
  formatNatsUser,
  formatSubject,
} from './nats-access.ts';

/** A larger frame fills a TLS record by itself and gains nothing from NATS, so Links send it directly. */
const PAYLOAD_BYTES_MAX = 16_384;

export interface NatsServerAddress {
  readonly host: string;
  readonly port: number;
  /** The port for the other NATS servers. */
  readonly routePort: number;
}

interface NatsFilesOptions {
  readonly servers: readonly NatsServerAddress[];
  /** The highest node number that gets a user. */
  readonly nodes: number;
  /** The content of the key file. */
  readonly secret: Uint8Array;
  /** The CA of the nodes' certificates. */
  readonly authority: Authority;
  readonly days: number;
}

/** Returns the name of each server's configuration file. The servers must run in `folder`. */
export async function writeNatsFiles(
  folder: string,
  { servers, nodes, secret, authority, days }: NatsFilesOptions,
  clock: Clock,
): Promise<string[]> {
  mkdirSync(folder, { recursive: true });
  const write = (name: string, text: string): void => writeFileAtomic(join(folder, name), text);
  const writeCertificate = async (prefix: string, issuer: Authority, names: readonly string[]) => {
    const { ca, cert, key } = await issueCertificate(issuer, clock, days, names);
    const files = {
      ca_file: `${prefix}ca.pem`,
      cert_file: `${prefix}cert.pem`,
      key_file: `${prefix}key.pem`,
    };
    write(files.ca_file, ca);
    write(files.cert_file, cert);
    write(files.key_file, key);
    return { ...files, verify: true, timeout: 5 };
  };
  const tls = await writeCertificate('', authority, [NATS_SERVER_NAME]);
  // Routes have their own CA, because a node that could open a route would bypass its subject permissions.
  const routeTls = await writeCertificate(
    'route-',
    await generateAuthority(clock),
    servers.map(({ host }) => host),
  );
  const users = Array.from({ length: nodes }, (_, i) =>
    JSON.stringify(describeUser(secret, i + 1)),
  );
  write('users.conf', `authorization {\n  users: [\n    ${users.join('\n    ')}\n  ]\n}\n`);
  return servers.map(({ host, port, routePort }) => {
    const bound = host.startsWith('127.') ? host : '0.0.0.0';
    const settings = {
      server_name: `${host}-${port}`,
      listen: `${bound}:${port}`,
      max_payload: PAYLOAD_BYTES_MAX,
      tls,
      cluster: {
        name: 'parley',
        listen: `${bound}:${routePort}`,
        advertise: `${host}:${routePort}`,
        routes: servers.map((server) => `nats://${server.host}:${server.routePort}`),
        tls: routeTls,
      },
    };
    const lines = Object.entries(settings).map(
      ([name, value]) => `${name}: ${JSON.stringify(value, undefined, 2)}\n`,
    );
    const name = `${settings.server_name}.conf`;
    write(name, `${lines.join('')}include "users.conf"\n`);
    return name;
  });
}

function describeUser(secret: Uint8Array, node: number): object {
  return {
    user: formatNatsUser(node),
    password: deriveNatsPassword(secret, node),
    permissions: {
      publish: [formatSubject('*', '*', node)],
      subscribe: [formatSubject(node, '*', '*')],
    },
  };
}
