/**
 * The `empty` scenario: a node whose logs are stored in an external engine loses its disk, then recovers from snapshots
 * and the records in the engine.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { call, type Account } from './accounts.ts';
import { sumMetric, round } from './fleet.ts';
import type { BenchOptions, Report } from './options.ts';
import type { ServerUnderLoad } from './server-process.ts';

const MB = 1e6;
const WRITE_SECONDS = 5;
const SERVES_MS_MAX = 600_000;
const POLL_MS = 250;

/** `write` generates write load as these users for the given number of seconds. */
export async function measureEmptyNode(
  server: ServerUnderLoad,
  options: BenchOptions,
  users: { readonly users: readonly Account[]; write(seconds: number): Promise<unknown> },
): Promise<Report> {
  const logged = (): Promise<number> => sumMetric(server, 'parley_store_engine_bytes_total');
  if (server.wipeDisk === undefined || (await logged()) === 0)
    throw new TypeError('the empty scenario requires --log-url and a single node');
  while ((await logged()) < options.megabytes * MB) await users.write(WRITE_SECONDS);
  const megabytes = Math.round((await logged()) / MB);
  const heads = await fetchHeads(server.url, users.users);
  if (heads === undefined) throw new TypeError('the conversations cannot be listed');
  const { url, beganMs } = await server.wipeDisk();
  for (;;) {
    const found = await fetchHeads(url, users.users);
    if (found?.join() === heads.join()) break;
    if (found !== undefined)
      throw new TypeError('the node is ready, but its data differs from before');
    if (performance.now() - beganMs > SERVES_MS_MAX)
      throw new TypeError('the node did not become ready');
    await sleep(POLL_MS);
  }
  return {
    megabytes,
    messages: heads.reduce((sum, head) => sum + head, 0) / 2,
    servesSeconds: round((performance.now() - beganMs) / 1000),
  };
}

/** Returns the head of every conversation for every user, or undefined if a list request was rejected. */
async function fetchHeads(url: string, users: readonly Account[]): Promise<number[] | undefined> {
  const heads: number[] = [];
  for (const { accessToken: token } of users) {
    const { status, body } = await call(url, 'GET', '/v1/conversations', { token });
    if (status !== 200) return undefined;
    const listed = (body['conversations'] ?? []) as readonly { readonly head: string }[];
    heads.push(...listed.map(({ head }) => Number(head)));
  }
  return heads;
}
