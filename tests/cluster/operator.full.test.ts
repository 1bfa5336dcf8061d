// @covers cli/ admin
/** Tests operator commands in a cluster. Each command is sent to one node, but applies to and reports on all nodes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { type Client, createClient, memoryStore } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import WebSocket from 'ws';
import { createUsers } from '../harness/users/accounts.ts';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import { getFindings, waitUntilHealthy } from './doctor-findings.ts';
import { CUT_OFF } from '../../cluster/links/cut-off.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
/** A node normally starts in seconds, but can take much longer on a busy machine. */
const LEVEL_MS = 90_000;

/** Reads the PID from the lock file, because a node that is rejected never reports that it is serving. */
function readPid(dataDir: string): number {
  return (JSON.parse(readFileSync(join(dataDir, 'lock'), 'utf8')) as { pid: number }).pid;
}

interface Node {
  readonly node: number;
  readonly shardsLed: number;
  readonly shardsHeld: number;
  readonly unreachable: string;
  readonly state?: { readonly drained: boolean };
}

describe('admin commands in a cluster', () => {
  const certificates = mkdtempSync(join(tmpdir(), 'parley-ca-'));
  const authority = join(certificates, 'authority');
  let cluster: ClusterProcess;
  /** Node 1's data directory, once it exists. */
  let dataDir = certificates;
  before(async () => {
    assert.equal((await parley('ca', 'create', authority)).status, 0);
    await certify();
    cluster = await ClusterProcess.start({
      PARLEY_NODE_TLS_CERT_FILE: join(certificates, 'cert.pem'),
      PARLEY_NODE_TLS_KEY_FILE: join(certificates, 'key.pem'),
      PARLEY_NODE_TLS_CA_FILE: join(certificates, 'ca.pem'),
    });
    dataDir = join(cluster.dataDir, 'node-1');
  });
  after(async () => {
    await cluster.remove();
    rmSync(certificates, { recursive: true });
  });

  /** Issues one certificate for all nodes on this machine. */
  async function certify(): Promise<void> {
    const { status, output } = await parley('ca', 'issue', certificates, '--authority', authority);
    assert.equal(status, 0, output);
  }

  /** Runs a command against node 1. */
  async function parley(
    ...args: string[]
  ): Promise<{ status: number | null; out: string; output: string }> {
    const env = { ...CLEAN_ENV, PARLEY_DATA_DIR: dataDir };
    const child = spawn(process.execPath, [PARLEY, ...args], { env });
    let [out, output] = ['', ''];
    child.stdout.on('data', (bytes: Buffer) => (out += bytes.toString()));
    child.stderr.on('data', (bytes: Buffer) => (output += bytes.toString()));
    await once(child, 'close');
    return { status: child.exitCode, out, output };
  }

  /** Creates a user connected to this node. */
  async function person(
    username: string,
    node: number,
  ): Promise<{ readonly client: Client; readonly id: string }> {
    const url = cluster.nodes.find(({ id }) => id === node)?.url ?? '';
    const auth = createAuth({ url });
    const user = await auth.signUp({ username, password: 'correct horse', displayName: username });
    const client = createClient({
      ...{ url, credential: auth.credential, store: memoryStore() },
      transports: [await nodeWebSocket()],
    });
    await client.start();
    await waitFor(async () => client.connection.get().phase === 'live', 'a connection', {
      timeoutMs: LEVEL_MS,
    });
    return { client, id: user.userId };
  }

  const nodes = async (): Promise<readonly Node[]> =>
    JSON.parse((await parley('node', 'list', '--json')).out) as readonly Node[];
  const ready = async (id: number): Promise<number> => {
    const url = cluster.nodes.find((node) => node.id === id)?.url;
    return (await fetch(`${url}/readyz`)).status;
  };

  it('`status` and `doctor` cover all nodes', async () => {
    await waitUntilHealthy(parley, 3);
    const { out } = await parley('status');
    assert.match(out, /\nNODE .*STATE\n1 .* serving\n2 .* serving\n3 .* serving\n$/);
  });

  it('`trace` lists each hop of a message with its node', async () => {
    const users = await Promise.all(['ana', 'ben'].map((name, i) => person(name, i + 2)));
    const [ana, ben] = users;
    assert.ok(ana !== undefined && ben !== undefined);
    const direct = ana.client.direct(ben.id);
    const ref = direct.send({ text: { body: 'Sails up?' } });
    await waitFor(async () => ref.state.get().is === 'DELIVERED', 'its delivery');
    const { out, output } = await parley('trace', `${direct.id}/${(await ref.accepted).sequence}`);
    await Promise.all(users.map(({ client }) => client.stop()));
    assert.match(out, /received by a gateway +node 2\n/);
    assert.match(out, /reached recipient’s gateway +node 3, for 1 connection\n/);
    assert.match(out, /ben: delivered\n.* delivered to a device +node 3, dev_/);
    assert.equal(output, '', 'nothing is unknown');
  });

  it('nodes pick up a renewed certificate without a restart', async () => {
    const renewed = (): boolean =>
      [1, 2, 3].every((id) =>
        readFileSync(join(cluster.dataDir, `node-${id}.log`), 'utf8').includes(
          'a certificate was renewed',
        ),
      );
    assert.ok(!renewed());
    await certify();
    await waitFor(renewed, 'the links to reconnect', { timeoutMs: LEVEL_MS });
    await waitUntilHealthy(parley, 3);
  });

  it('a drained node leads no shard and accepts no clients until it is undrained', async () => {
    assert.equal((await parley('node', 'drain', '2')).status, 0);
    assert.equal(await ready(2), 503);
    await waitFor(async () => (await nodes())[1]?.shardsLed === 0, 'node 2 to lead nothing', {
      timeoutMs: LEVEL_MS,
    });
    await waitUntilHealthy(parley, 3, /^node 2 is drained/);
    assert.match(await getFindings(parley), /^node 2 is drained: .*undrain 2$/m);
    assert.match((await parley('node', 'drain', '2')).output, /already drained/);
    const refused = await parley('shard', 'transfer', '0', '2');
    assert.deepEqual([refused.status, refused.out], [1, '']);
    assert.match(refused.output, /node 2 cannot lead shard 0 now: it is drained/);
    assert.equal((await parley('node', 'undrain', '2')).status, 0);
    assert.equal(await ready(2), 200);
  });

  it('a shard is transferred to the specified node, regardless of its current leader', async () => {
    for (const to of [3, 1, 2]) {
      await waitFor(
        async () => (await parley('shard', 'transfer', '5', `${to}`)).status === 0,
        'the shard to move',
        { timeoutMs: LEVEL_MS },
      );
      const { out } = await parley('shard', 'list');
      assert.match(out, new RegExp(`\\n5 +node ${to} `));
    }
    assert.match((await parley('shard', 'transfer', '99', '1')).output, /shard 99 does not exist/);
    assert.match((await parley('node', 'drain', '7')).output, /the cluster has nodes 1, 2, 3/);
    assert.equal((await parley('node', 'drain', 'x')).status, 2);
  });

  it('a node that cannot reach any leader is not ready and turns clients away until the other nodes are back', async () => {
    const [own, ...others] = cluster.nodes;
    assert.ok(own !== undefined);
    const [cyd] = await createUsers(own.url, 'cyd', 1);
    const socket = new WebSocket(own.webSocketUrl, 'parley.v1.json');
    let received = '';
    socket.on('message', (frame: Buffer) => (received += frame.toString()));
    await once(socket, 'open');
    socket.send(JSON.stringify({ id: 1, hello: { token: cyd?.accessToken } }));
    await waitFor(() => received.includes('"ready"'), 'a live connection', { timeoutMs: LEVEL_MS });
    for (const { pid } of others) process.kill(pid, 'SIGSTOP');
    try {
      await waitFor(() => received.includes('"drain"'), 'the word to move', {
        timeoutMs: LEVEL_MS,
      });
      // The load balancer does not have a healthier node to choose, so it routes to this one.
      for (const url of [own.url, cluster.url]) {
        const answer = await fetch(`${url}/readyz`, { headers: { connection: 'close' } });
        assert.deepEqual([answer.status, await answer.text()], [503, `${CUT_OFF}\n`]);
      }
    } finally {
      for (const { pid } of others) process.kill(pid, 'SIGCONT');
      socket.terminate();
    }
    await waitFor(async () => (await ready(own.id)) === 200, 'it to be ready', {
      timeoutMs: LEVEL_MS,
    });
    await waitUntilHealthy(parley, 3);
  });

  it('a missing node is reported with instructions', async () => {
    const killed = cluster.nodes[2];
    assert.ok(killed !== undefined);
    process.kill(killed.pid, 'SIGKILL');
    const { status, out } = await parley('doctor');
    assert.equal(status, 1);
    assert.match(out, /^node 3 is unreachable: no response from .*What to do: start it/m);
    await cluster.waitForRestart(killed);
  });

  it('a node that returns with an older backup is rejected with the reason until its disk is wiped', async () => {
    const [, , node] = cluster.nodes;
    assert.ok(node !== undefined);
    const its = join(cluster.dataDir, 'node-3');
    await cluster.kill(node);
    cpSync(its, `${its}-backup`, { recursive: true });
    const again = await cluster.waitForRestart(node);
    await waitUntilHealthy(parley, 3);
    await cluster.kill(again);
    cluster.wipeDisk(again);
    renameSync(`${its}-backup`, its);
    const why =
      /^node 3 is rejected by node 1: its data directory is an older backup.*move its data/m;
    await waitFor(async () => why.test((await parley('doctor')).out), 'doctor to name it', {
      timeoutMs: LEVEL_MS,
    });
    process.kill(readPid(its), 'SIGKILL');
    cluster.wipeDisk(again);
    await waitUntilHealthy(parley, 3);
  });
});
