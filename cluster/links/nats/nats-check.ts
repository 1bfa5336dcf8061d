/** Checks for `parley doctor` that this node can use every NATS server, and that the servers forward its messages. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Diagnosis } from '../../../core/monitoring/diagnosis.ts';
import { toErrorMessage } from '../../../core/errors.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../../../platform/system/real-time.ts';
import { openKeyFile } from '../../../storage-engine/key-file.ts';
import { createNodeCertificates } from '../node-certificates.ts';
import { connectNats, createNatsAccess, formatSubject } from './nats-access.ts';
import { decodeKeyFile } from '../../../core/decode-text.ts';

type NatsConfig = Pick<
  Config,
  'linksNatsUrl' | 'nodeId' | 'keyFile' | 'nodeTlsCertFile' | 'nodeTlsKeyFile' | 'nodeTlsCaFile'
>;

const PROBES_MAX = 25;
const PROBE_MS = 200;
const USE_FILES = 'start NATS with current files from "parley ca nats"';

export async function checkNats(config: NatsConfig): Promise<Diagnosis | undefined> {
  const { linksNatsUrl: urls, nodeId: node } = config;
  const { secret } = openKeyFile(config.keyFile, {
    isDataDirectoryNew: false,
    random: REAL_RANDOM,
  });
  const certificates =
    config.nodeTlsCertFile === ''
      ? await createNodeCertificates(secret, REAL_CLOCK)
      : {
          cert: decodeKeyFile(readFileSync(config.nodeTlsCertFile)),
          key: decodeKeyFile(readFileSync(config.nodeTlsKeyFile)),
          ca: decodeKeyFile(readFileSync(config.nodeTlsCaFile)),
        };
  const access = createNatsAccess(urls, node, secret);
  const results = await Promise.allSettled(
    urls.map((url) => connectNats(url, access, certificates)),
  );
  const connections = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  try {
    const failures = results.flatMap((one, i) =>
      one.status === 'rejected' ? [`${urls[i]}: ${toErrorMessage(one.reason)}`] : [],
    );
    const [first] = failures;
    if (first === undefined) return await checkSubjects(connections, node);
    return {
      cause: `${failures.length} of ${urls.length} servers failed (${first})`,
      fix: suggestFix(first),
      isUsable: connections.length > 0,
    };
  } finally {
    await Promise.all(connections.map((connection) => connection.close()));
  }
}

function suggestFix(cause: string): string {
  if (/authorization/i.test(cause)) return `${USE_FILES}, whose --nodes must include this node`;
  if (/certificate|tls(?!:)/i.test(cause)) return USE_FILES;
  return 'start the server, or correct its address';
}

async function checkSubjects(
  connections: readonly NatsConnection[],
  node: number,
): Promise<Diagnosis | undefined> {
  const inbox = randomUUID();
  const subject = formatSubject(node, inbox, node);
  const [unreached, unrestricted] = [new Set(connections), new Set(connections)];
  for (const connection of connections) {
    // No node has the number 0, so the server must reject this subscription.
    connection.subscribe(formatSubject(0, inbox, node), {
      callback: () => void unrestricted.delete(connection),
    });
    connection.subscribe(subject, {
      callback: (error) => {
        if (error === null) unreached.delete(connection);
      },
    });
  }
  // Nodes start from different servers, so together they check every route.
  const source = connections[node % connections.length];
  for (let probes = 0; probes < PROBES_MAX && unreached.size > 0; probes++) {
    source?.publish(subject);
    await sleep(PROBE_MS);
  }
  const [[cutOff], [open]] = [unreached, unrestricted];
  if (cutOff !== undefined)
    return {
      cause: `messages from ${source?.getServer()} do not reach ${cutOff.getServer()}`,
      fix: `open the route ports between the servers, and ${USE_FILES}`,
      isUsable: true,
    };
  return (
    open && {
      cause: `${open.getServer()} lets a node read the subjects of other nodes`,
      fix: USE_FILES,
      isUsable: true,
    }
  );
}
