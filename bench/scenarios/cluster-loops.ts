/** The `cluster-loops` scenario: the CPU time of work that must not grow with the cluster. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:tls';
import { LinkDialer } from '../../cluster/links/link-dialer.ts';
import { DIRECT } from '../../cluster/links/link-router.ts';
import { createNodeCertificates } from '../../cluster/links/node-certificates.ts';
import { acceptTlsLink, dialTlsLink, LINK_PROTOCOL } from '../../cluster/links/tls-link.ts';
import { invariant } from '../../core/invariant.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import {
  announceIdleGateway,
  PresenceGateway,
  PresenceStore,
  startQuietStore,
} from './cluster-loop-fixtures.ts';
import { round } from '../load/fleet.ts';
import type { Report } from '../options.ts';

const EVENTS = 2048;
const LINKS = 2048;
/** Two periods of a background Link, after which the pings are spread evenly. */
const IDLE_SECONDS = 120;

export async function runClusterLoops(): Promise<Report> {
  const changeUs = { 64: await measureChange(64), 8192: await measureChange(8192) };
  const connectUs = { 16: await measureConnect(16), 4096: await measureConnect(4096) };
  return {
    changeUs,
    changeRatio: round(changeUs[8192] / changeUs[64]),
    connectUs,
    connectRatio: round(connectUs[4096] / connectUs[16]),
    idleLinkUs: await measureIdleLinks(),
  };
}

/** Runs `work` twice, and returns the CPU time of the second run. */
async function measureUs(work: () => void | Promise<void>): Promise<number> {
  await work();
  const start = process.threadCpuUsage();
  await work();
  const { user, system } = process.threadCpuUsage(start);
  return user + system;
}

async function measureChange(gatewayThreads: number): Promise<number> {
  const store = new PresenceStore(gatewayThreads);
  const us = await measureUs(() => {
    for (let i = 0; i < EVENTS; i++) store.change();
  });
  return round(us / EVENTS);
}

async function measureConnect(shards: number): Promise<number> {
  const gateway = new PresenceGateway(shards);
  const us = await measureUs(async () => {
    for (let i = 0; i < EVENTS; i++) await gateway.connect();
  });
  return round(us / EVENTS);
}

async function measureIdleLinks(): Promise<{ gateway: number; background: number }> {
  const { store, time: clock } = await startQuietStore();
  const time = { clock, timers: clock };
  const certificates = await createNodeCertificates(randomBytes(32), REAL_CLOCK);
  const server = createServer({ ...certificates, ALPNProtocols: [LINK_PROTOCOL] }, (socket) =>
    acceptTlsLink(socket, (link) => store.attach(link), time),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const dialer = new LinkDialer(certificates, () => `127.0.0.1:${port}`);
  const sockets: Socket[] = [];
  let isBackground = false;
  const measure = async (links: number): Promise<number> => {
    while (sockets.length < links) {
      const socket = dialer.connect({ to: sockets.length + 1, via: DIRECT });
      const options = { isQuiet: () => true, isBackground: () => isBackground, time };
      announceIdleGateway(dialTlsLink(socket, {}, options), () => undefined);
      sockets.push(socket);
      await once(socket, 'secureConnect');
    }
    const us = await measureUs(() => clock.advance(IDLE_SECONDS * 1000));
    const open = store.gateways.links.size;
    invariant(open === links, 'cluster-loops.links-stay-open', { open, links });
    return us / IDLE_SECONDS;
  };
  try {
    const baseUs = await measure(1);
    const gateway = round(((await measure(LINKS)) - baseUs) / (LINKS - 1));
    isBackground = true;
    return { gateway, background: round(((await measure(LINKS)) - baseUs) / (LINKS - 1)) };
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}
