/** Measures the CPU time of quiet TLS Links without traffic, with both ends in this process: `node tests/cluster/link-bench.ts`. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer } from 'node:tls';
import { LinkDialer } from '../../cluster/links/link-dialer.ts';
import { DIRECT } from '../../cluster/links/link-router.ts';
import { createNodeCertificates } from '../../cluster/links/node-certificates.ts';
import { acceptTlsLink, dialTlsLink, LINK_PROTOCOL } from '../../cluster/links/tls-link.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';

const LINKS = 2048;
const WARM_SECONDS = 20;
const SECONDS = 30;
const ignore = (): void => undefined;
const events = { onSlab: ignore, onWritable: ignore, closed: () => assert.fail('a Link closed') };

const certificates = await createNodeCertificates(randomBytes(32), REAL_CLOCK);
const server = createServer({ ...certificates, ALPNProtocols: [LINK_PROTOCOL] }, (socket) =>
  acceptTlsLink(socket, (link) => link.listen(events)),
);
await once(server.listen(0, '127.0.0.1'), 'listening');
const dialer = new LinkDialer(
  certificates,
  () => `127.0.0.1:${(server.address() as AddressInfo).port}`,
);
for (let to = 1; to <= LINKS; to++) {
  const socket = dialer.connect({ to, via: DIRECT });
  dialTlsLink(socket, {}, { isQuiet: () => true }).listen(events);
  await once(socket, 'secureConnect');
}
await sleep(WARM_SECONDS * 1000);
const start = process.threadCpuUsage();
await sleep(SECONDS * 1000);
const { user, system } = process.threadCpuUsage(start);
const usPerEndAndSecond = Number(((user + system) / SECONDS / LINKS / 2).toFixed(2));
process.stdout.write(`${JSON.stringify({ links: LINKS, usPerEndAndSecond })}\n`);
process.exit(0);
