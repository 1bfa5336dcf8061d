/** `idle`: the memory that idle connections take. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createDevices } from '../../tests/harness/users/accounts.ts';
import { Fleet, getServerRss, round, takeSample } from '../load/fleet.ts';
import { now } from '../load/load.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const DEVICES_PER_USER = 50;
const READING_MS = 5_000;
/** These span 40 s. Password threads exit after 30 s without work, and V8 can take as long to shrink a heap. */
const STABLE_READINGS = 9;
const STABLE_DROP = 0.01;
const READINGS_MAX = 60;

export async function runIdle(
  server: ServerUnderLoad,
  { connections, seconds }: BenchOptions,
): Promise<Report> {
  const { url, webSocketUrls } = server;
  const devices = Array.from({ length: Math.ceil(connections / DEVICES_PER_USER) }, (_, user) =>
    createDevices(url, `idle${user}`, DEVICES_PER_USER),
  );
  const accounts = (await Promise.all(devices)).flat().slice(0, connections);
  // PSS divides Node's code among the processes that run it, so the generators start before the first reading.
  const fleet = new Fleet(
    [0, 1].map((half) => ({
      is: 'idle',
      url,
      webSocketUrls,
      users: accounts.filter((_, i) => i % 2 === half),
    })),
  );
  try {
    const before = await readSettledMemory(server);
    await fleet.connect();
    const after = await readSettledMemory(server);
    const { cpu } = await takeSample(server);
    await sleep(seconds * 1000);
    const cpuSeconds = (await takeSample(server)).cpu - cpu;
    // The run only counts the closed connections, and disconnects.
    const results = await fleet.run(now(), now());
    const closed = results.reduce((sum, one) => sum + one.closed, 0);
    const held = accounts.length - closed;
    return {
      connections: held,
      kbPerConnection:
        after - before > before * STABLE_DROP ? round((after - before) / 1000 / held) : null,
      serverRssMbBefore: Math.round(before / 1e6),
      serverRssMb: Math.round(after / 1e6),
      serverCores: round(cpuSeconds / seconds),
      closed,
    };
  } finally {
    fleet.stop();
  }
}

/** Waits until the server has stopped releasing memory. Garbage only adds to a reading, so the lowest one counts. */
async function readSettledMemory(server: ServerUnderLoad): Promise<number> {
  if (server.pid === undefined) return 0;
  const readings: number[] = [];
  const format = (): string => `${readings.map((bytes) => Math.round(bytes / 1e6)).join(' ')} MB`;
  while (readings.length < READINGS_MAX) {
    readings.push(getServerRss(server));
    const lowest = Math.min(...readings.slice(-STABLE_READINGS));
    if (lowest >= (readings.at(-STABLE_READINGS) ?? Infinity) * (1 - STABLE_DROP)) {
      process.stderr.write(`Memory has settled: ${format()}\n`);
      return lowest;
    }
    await sleep(READING_MS);
  }
  throw new TypeError(`the server's memory did not settle (${format()}): run on an idle machine`);
}
