/**
 * Ports for programs that listen a while after their port was chosen, or start again on it. One that the system
 * handed out may go to another listener meanwhile, so these lie below its range and that of `parley cluster`, and
 * each process has a block of its own.
 */
import { createServer, type Server } from 'node:net';

/** Above the last port that browsers refuse. */
const FIRST = 10_100;
const END = 12_000;
const BLOCK = 100;

let block: Promise<number> | undefined;
let turn = 0;

/** A port of 127.0.0.1 that nothing listens on now. */
export async function freePort(): Promise<number> {
  block ??= takeBlock();
  const first = await block;
  for (let tries = 1; tries < BLOCK; tries++) {
    const port = first + 1 + (turn++ % (BLOCK - 1));
    const server = await listening(port);
    if (server === undefined) continue;
    await new Promise((done) => server.close(done));
    return port;
  }
  throw new TypeError(`no port is free among the ${BLOCK} from ${first}`);
}

/** A block belongs to the process that listens on its first port. */
async function takeBlock(): Promise<number> {
  for (let first = FIRST; first < END; first += BLOCK)
    if ((await listening(first))?.unref() !== undefined) return first;
  throw new TypeError(`no block of ports is free from ${FIRST} to ${END}`);
}

function listening(port: number): Promise<Server | undefined> {
  const server = createServer();
  return new Promise((done) => {
    server.once('error', () => done(undefined)).listen(port, '127.0.0.1', () => done(server));
  });
}
