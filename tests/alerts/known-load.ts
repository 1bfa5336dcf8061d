/** Sends a known load with known delays to three nodes and an edge, and records what its clients saw. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { fetchMetric } from '../harness/metrics-page.ts';
import type { ClusterNode } from '../harness/cluster-process.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { TestClient } from '../../gateways/testing/test-client.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { connect, openSocket } from '../edge/edge-fixture.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { TopicReader } from '../harness/users/topic-reader.ts';
import type { MonitoredCluster } from './monitored-cluster.ts';

/** In each round, Ana writes to Ben, who acknowledges on two devices, and to Dan, who is offline. */
export const ROUNDS = 20;
/** A gateway samples every delivery if they are at least 100 ms apart. */
export const USUAL_DELAY_MS = { sync: 30, ack: 110 } as const;
/** The delays of the last two rounds, which determine the 99th percentiles. */
export const LONG_DELAY_MS = { sync: 260, ack: 750, push: 1100, resync: 260 } as const;
export const INVALID_CALLS = 7;
export const EXCESS_CONNECTIONS = 5;
/** Eve returns on two nodes. Each time, she has this many messages that the log lacks, and reports an outage. */
export const LOST = 3;
export const OUTAGE_S = 60;

const USERS = ['ana', 'ben', 'cyd', 'dan', 'eve', 'fay', 'gus'] as const;
type Name = (typeof USERS)[number];

interface Device {
  readonly name: Name;
  /** The node that serves the device. */
  readonly node: ClusterNode;
  readonly client: TestClient;
  readonly sinceMs: number;
}

interface Commit {
  readonly conversationId: string;
  readonly sequence: number;
}

export class KnownLoad {
  readonly #cluster: MonitoredCluster;
  readonly #push = new FakeWebPush();
  readonly #users = new Map<Name, RestUser>();
  readonly #devices: Device[] = [];
  /** The times that clients measured in `run`, which are upper bounds for the latencies that the servers report. */
  readonly measuredMs: Record<'commit' | 'fanOut' | 'ack' | 'resync', number[]> = {
    commit: [],
    fanOut: [],
    ack: [],
    resync: [],
  };
  /** The times before and after the oldest event that the consumer group has not read. */
  firstEventMs: readonly [number, number] = [0, 0];

  constructor(cluster: MonitoredCluster) {
    this.#cluster = cluster;
  }

  /** Creates the users, the conversations and a consumer group that stops reading. */
  async prepare(): Promise<void> {
    await this.#push.start();
    const { url } = this.#cluster.getNode(0);
    const tokenCreated = this.#cluster.createToken('events:read');
    for (const name of USERS) this.#users.set(name, await new RestUser(url, name).signUp());
    await this.#getUser('dan').registerPush(this.#push.subscribe());
    for (const [name, index] of [
      ['ana', 0],
      ['ben', 1],
      ['ben', 1],
      ['fay', 1],
      ['ana', 2],
    ] as const)
      await this.#connect(name, this.#cluster.getNode(index));
    const reader = new TopicReader(url, (await tokenCreated).text, 'stuck');
    const { position } = await reader.read('message-events');
    assert.equal(await reader.commit('message-events', position), 204);

    const startMs = Date.now();
    const first = await this.#send('fay');
    this.firstEventMs = [startMs, Date.now()];
    await this.#acknowledge('fay', first, USUAL_DELAY_MS.ack);
    // Fay never acknowledges this message, so it is overdue after 30 seconds.
    await this.#waitForRow('fay', await this.#send('fay'));
    await this.#acknowledge('ben', await this.#send('ben'), USUAL_DELAY_MS.ack);
    await this.#send('dan');
    await this.#getUser('eve').sendText(`direct:${this.#getUser('gus').userId}`, 'hello');
    await waitFor(() => this.#push.taken.length > 0, 'the first notification');
  }

  async run(): Promise<void> {
    const { edge } = this.#cluster;
    await this.#connect('cyd', this.#cluster.getNode(0), edge.url);
    const pushCount = this.#push.taken.length;
    const slowPush = waitFor(() => this.#push.taken.length > pushCount, 'a notification').then(() =>
      deliberatePause(LONG_DELAY_MS.push, 'a slow push service'),
    );
    this.#push.answersAfter = slowPush;
    for (let left = ROUNDS; left > 0; left--)
      await this.#runRound(left > 2 ? USUAL_DELAY_MS : LONG_DELAY_MS);
    this.#cluster.setSyncDelay(0);
    await slowPush;
    for (let i = 0; i < INVALID_CALLS; i++)
      await this.#getClient().call('Messages.List', { conversationId: 'none' });
    for (let i = 0; i < EXCESS_CONNECTIONS; i++) await openSocket(edge.url).ended;
    await this.#returnAfterOutage();
  }

  /** Sums the time that the devices were connected between two moments. */
  getConnectedSeconds(fromMs: number, untilMs: number): number {
    const times = this.#devices.map(({ sinceMs }) => untilMs - Math.max(fromMs, sinceMs));
    return times.reduce((sum, ms) => sum + ms) / 1000;
  }

  /** Sends a message to Ana and Ben's conversation through this node, and returns whether it was committed. */
  async sendThrough(node: ClusterNode): Promise<boolean> {
    const { name, client } = this.#devices.find((one) => one.node.id === node.id) ?? assert.fail();
    return (await this.#trySend(client, name === 'ana' ? 'ben' : 'ana')) !== undefined;
  }

  /** Returns the node that leads Ana and Ben's conversation, which is the one that counts a message. */
  async findLeader(nodes: readonly ClusterNode[]): Promise<ClusterNode> {
    const count = (): Promise<number[]> =>
      Promise.all(nodes.map(({ url }) => fetchMetric(url, 'parley_store_messages_total')));
    const before = await count();
    assert.ok(await this.sendThrough(nodes[0] ?? assert.fail()));
    const after = await count();
    return nodes.find((_, i) => after[i] !== before[i]) ?? assert.fail('no node counted a message');
  }

  async stop(): Promise<void> {
    for (const { client } of this.#devices) client.close();
    await this.#push.stop();
  }

  #getUser(name: Name): RestUser {
    return this.#users.get(name) ?? assert.fail();
  }

  /** Returns Ana's first device. */
  #getClient(): TestClient {
    return this.#devices[0]?.client ?? assert.fail();
  }

  #listClients(name: Name): TestClient[] {
    return this.#devices.filter((one) => one.name === name).map(({ client }) => client);
  }

  async #connect(name: Name, node: ClusterNode, url: string = node.url): Promise<void> {
    const login = { username: name, password: 'a long password' };
    const { tokens } = await this.#getUser(name).request('POST', '/v1/auth/login', login, '');
    const client = await connect(url, (tokens as { accessToken: string }).accessToken);
    this.#devices.push({ name, node, client, sinceMs: Date.now() });
  }

  async #trySend(client: TestClient, to: Name): Promise<Commit | undefined> {
    const body = { message: { text: { body: 'hello' } } };
    const send = { to: `direct:${this.#getUser(to).userId}`, clientMessageId: randomUUID(), body };
    return (await client.request({ send })).commit;
  }

  async #send(to: Name): Promise<Commit> {
    return (await this.#trySend(this.#getClient(), to)) ?? assert.fail(`a send to ${to} failed`);
  }

  async #waitForRow(name: Name, { conversationId, sequence }: Commit): Promise<void> {
    const hasRow = (client: TestClient): boolean =>
      client.rows(conversationId).some((row) => row.sequence === sequence);
    await waitFor(() => this.#listClients(name).every(hasRow), `${name} to receive a message`);
  }

  async #acknowledge(name: Name, commit: Commit, delayMs: number): Promise<void> {
    await this.#waitForRow(name, commit);
    await deliberatePause(delayMs, 'a slow device');
    const { conversationId, sequence } = commit;
    for (const client of this.#listClients(name))
      await client.request({
        receipt: { delivered: [{ conversationId, epoch: this.#getEpoch(), sequence }] },
      });
  }

  #getEpoch(): number {
    return this.#getClient().frames.find(({ ready }) => ready)?.ready?.epoch ?? assert.fail();
  }

  async #runRound(delayMs: { readonly sync: number; readonly ack: number }): Promise<void> {
    this.#cluster.setSyncDelay(delayMs.sync);
    for (const to of ['dan', 'ben'] as const) {
      const startMs = performance.now();
      const commit = await this.#send(to);
      this.#record('commit', startMs);
      await this.#waitForRow('ana', commit);
      await this.#waitForRow(to, commit);
      this.#record('fanOut', startMs);
      if (to === 'dan') continue;
      await this.#acknowledge(to, commit, delayMs.ack);
      this.#record('ack', startMs);
    }
  }

  async #returnAfterOutage(): Promise<void> {
    const eve = this.#getUser('eve');
    const path = '/parley.client.v1.SyncService/ListConversations';
    const syncToken = (await eve.request('POST', path, {}))['syncToken'] ?? assert.fail();
    const [to, clientMessageId] = [`direct:${this.#getUser('gus').userId}`, randomUUID()];
    const sendMs = performance.now();
    await eve.sendText(to, 'hello', clientMessageId);
    this.#record('commit', sendMs);
    // A retry is not another message.
    const { conversationId, sequence } = await eve.sendText(to, 'hello', clientMessageId);
    const cursor = { conversationId, epoch: this.#getEpoch(), sequence: Number(sequence) + LOST };
    // At least one of the two nodes needs a frozen node to catch Eve up.
    for (const node of this.#cluster.nodes.slice(0, 2)) {
      const client = await openSocket(node.url).waitForOpen();
      const startMs = performance.now();
      this.#cluster.freeze(this.#cluster.nodes.filter(({ id }) => id !== node.id));
      const caughtUp = client.hello(eve.token, { resume: { syncToken, cursors: [cursor] } });
      await waitFor(() => client.frames.some(({ ready }) => ready?.resumed));
      await deliberatePause(LONG_DELAY_MS.resync, 'frozen leaders');
      this.#cluster.thaw();
      await caughtUp;
      this.#record('resync', startMs);
      client.sendFrame({ outage: { ms: OUTAGE_S * 1000 } });
      client.sendFrame({ bye: {} });
      await client.ended;
    }
  }

  #record(stage: keyof KnownLoad['measuredMs'], startMs: number): void {
    this.measuredMs[stage].push(performance.now() - startMs);
  }
}
