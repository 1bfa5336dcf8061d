/** The `slow-uploads` benchmark. Prints one line of JSON. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { round } from '../../bench/load/fleet.ts';
import { LOAD_SETTINGS } from '../harness/settings.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitForSuccess } from '../../core/testing/wait-for.ts';
import { assertDelivered, connectSender, signUpSender } from '../harness/users/file-sender.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { SlowNetwork } from '../harness/peers/slow-network.ts';

/** An upload that has not arrived after this multiple of its transfer time counts as failed. */
const TIME_FACTOR_MAX = 1.5;

const server = new ServerUnderTest({ env: LOAD_SETTINGS });

async function measure(
  target: string,
  sizeBytes: number,
  link: Pick<SlowNetwork, 'bytesPerMs' | 'disconnectEveryBytes'>,
): Promise<object> {
  const user = await signUpSender(server.url);
  const network = await new SlowNetwork().start(target);
  const { client, send } = await connectSender(user, network.url);
  try {
    Object.assign(network, link, { roundTripMs: 300 });
    const bytes = randomBytes(sizeBytes);
    const startMs = performance.now();
    const arrived = await Promise.race([
      send(bytes).then(() => true),
      sleep((TIME_FACTOR_MAX * sizeBytes) / link.bytesPerMs, false, { ref: false }),
    ]);
    const seconds = Math.round((performance.now() - startMs) / 1000);
    const { sentBytes, disconnects } = network;
    if (arrived) await assertDelivered(user, server.url, bytes);
    return { arrived, seconds, sentMb: round(sentBytes / 1e6), disconnects };
  } finally {
    await client.stop();
    network.stop();
  }
}

async function measureThroughTraefik(): Promise<object> {
  const address = `127.0.0.1:${await findFreePort()}`;
  const file = join(server.root, 'traefik.yml');
  const http = {
    routers: { parley: { rule: 'PathPrefix(`/`)', service: 'parley' } },
    services: { parley: { loadBalancer: { servers: [{ url: server.url }] } } },
  };
  writeFileSync(file, JSON.stringify({ http }));
  const flags = [`--entryPoints.web.address=${address}`, `--providers.file.filename=${file}`];
  const traefik = spawn('traefik', [...flags, '--global.checkNewVersion=false'], {
    stdio: 'ignore',
  });
  await once(traefik, 'spawn');
  try {
    await waitForSuccess(async () => (await fetch(`http://${address}/v1/meta`)).json());
    const link = { bytesPerMs: 20, disconnectEveryBytes: Infinity };
    return await measure(`http://${address}`, 9e6, link);
  } finally {
    traefik.kill();
  }
}

try {
  await server.start();
  const [interrupted, traefik] = await Promise.all([
    measure(server.url, 7e6, { bytesPerMs: 50, disconnectEveryBytes: 3e6 }),
    measureThroughTraefik(),
  ]);
  process.stdout.write(`${JSON.stringify({ interrupted, traefik })}\n`);
} finally {
  await server.remove();
}
