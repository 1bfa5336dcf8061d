/**
 * Allocates ports for programs that start listening some time after the port is chosen, or that restart on the same
 * port. An OS-assigned port could be taken by another listener in the meantime, so these ports are below both the
 * ephemeral range and the range used by `parley cluster`. Each process gets its own block of ports.
 */
import { createServer, type Server } from 'node:net';

/** Above the highest port that browsers block. */
const FIRST = 10_100;
const END = 12_000;
const BLOCK = 100;

let block: Promise<number> | undefined;
let turn = 0;

/** Returns a port on 127.0.0.1 that is currently unused. */
export async function findFreePort(): Promise<number> {
  block ??= claimBlock();
  const first = await block;
  for (let tries = 1; tries < BLOCK; tries++) {
    const port = first + 1 + (turn++ % (BLOCK - 1));
    const server = await tryListen(port);
    if (server === undefined) continue;
    await new Promise((done) => server.close(done));
    return port;
  }
  throw new TypeError(`no port is free among the ${BLOCK} from ${first}`);
}

/** A process claims a block by listening on its first port. */
async function claimBlock(): Promise<number> {
  for (let first = FIRST; first < END; first += BLOCK)
    if ((await tryListen(first))?.unref() !== undefined) return first;
  throw new TypeError(`no block of ports is free from ${FIRST} to ${END}`);
}

function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer();
  return new Promise((done) => {
    server.once('error', () => done(undefined)).listen(port, '127.0.0.1', () => done(server));
  });
}
