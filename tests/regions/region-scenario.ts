/** Measures a cluster in three regions with SDK clients, first while it is healthy and then through the loss of region 1. */
import { createClient, type Client } from '@parley/sdk';
import { nodeWebSocket } from '@parley/sdk/node';
import {
  call,
  createGroup,
  createUsers,
  fetchTexts,
  type Account,
} from '../harness/users/accounts.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { PATIENT, type RegionCluster } from './region-cluster.ts';

interface ScenarioOptions {
  readonly users: number;
  readonly warmMs: number;
  readonly healthyMs: number;
  readonly promoteAfterMs: number;
}

interface ScenarioResult {
  readonly healthy: {
    readonly sendToDisplayMs: Readonly<Record<'samples' | 'p50' | 'p99', number>>;
    readonly resumeMs: number;
    readonly resumedConversations: number;
  };
  readonly regionLost: Readonly<
    Record<
      | 'acknowledged'
      | 'lost'
      | 'duplicates'
      | 'failedSends'
      | 'sendsResumeMs'
      | 'movedClientsResumeMs'
      | 'signInMs',
      number
    >
  >;
}

interface Message {
  readonly sender: number;
  readonly sentMs: number;
  ackedMs?: number;
  shownMs?: number;
  hasFailed?: boolean;
}

const CHANGED = 50;
const SEND_INTERVAL_MS = 1000;

/** Each user writes to the next one, who is connected to another region. A message's text is its index. */
class Traffic {
  readonly messages: Message[] = [];
  readonly #clients: Client[] = [];
  readonly #users: readonly Account[];
  #timer: NodeJS.Timeout | undefined;

  constructor(users: readonly Account[]) {
    this.#users = users;
  }

  async start(cluster: RegionCluster): Promise<void> {
    for (const [i, { accessToken: token, userId }] of this.#users.entries()) {
      const credential = () => Promise.resolve({ token, userId });
      this.#clients.push(
        createClient({ url: cluster.getUrl(i), credential, transports: [await nodeWebSocket()] }),
      );
    }
    await Promise.all(this.#clients.map((client) => client.start()));
    await waitFor(() => this.#clients.every(({ connection }) => connection.get().phase === 'live'));
    for (const [i, client] of this.#clients.entries()) {
      const timeline = client.direct(this.#users.at(i - 1)?.userId ?? '').timeline();
      timeline.subscribe(() => {
        for (const row of timeline.get().rows) {
          const message =
            row.is === 'message' ? this.messages[Number(row.content?.text?.body)] : undefined;
          if (message !== undefined) message.shownMs ??= performance.now();
        }
      });
    }
    this.#timer = setInterval(() => this.#send(), SEND_INTERVAL_MS / this.#users.length);
  }

  /** Waits until every message has failed or is displayed, and returns the texts in the server's history. */
  async finish(url: string): Promise<readonly string[]> {
    clearInterval(this.#timer);
    const isDone = (one: Message): boolean =>
      one.hasFailed ?? (one.ackedMs !== undefined && one.shownMs !== undefined);
    await waitFor(() => this.messages.every(isDone), 'every message to be displayed', PATIENT);
    const texts = this.#users.map((user, i) => fetchTexts(url, user, this.#getChat(i).id));
    return (await Promise.all(texts)).flat();
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#clients.map((client) => client.stop()));
  }

  #getChat(sender: number): ReturnType<Client['direct']> {
    const peer = this.#users[(sender + 1) % this.#users.length] as Account;
    return (this.#clients[sender] as Client).direct(peer.userId);
  }

  #send(): void {
    const index = this.messages.length;
    const message: Message = { sender: index % this.#users.length, sentMs: performance.now() };
    this.messages.push(message);
    this.#getChat(message.sender)
      .send({ text: { body: String(index) } })
      .accepted.then(
        () => (message.ackedMs = performance.now()),
        () => (message.hasFailed = true),
      );
  }
}

export async function runRegionScenario(
  cluster: RegionCluster,
  options: ScenarioOptions,
): Promise<ScenarioResult> {
  const users = await waitForSuccess(
    () => createUsers(cluster.getUrl(0), 'user', options.users),
    PATIENT,
  );
  // Region 3 has neither leaders nor a database.
  const remote = cluster.getUrl(2);
  await waitFor(() => canSignIn(remote), 'the database connection', PATIENT);
  const resume = await measureResume(cluster.getUrl(0), remote, cluster.epoch);
  const traffic = new Traffic(users);
  const { messages } = traffic;
  try {
    await traffic.start(cluster);
    await deliberatePause(options.warmMs, 'warm-up');
    const first = messages.length;
    await deliberatePause(options.healthyMs, 'the measurement');
    const sampled = messages.slice(first);
    await waitFor(() => sampled.every(({ shownMs }) => shownMs !== undefined));
    const latencies = sampled
      .map(({ sentMs, shownMs = 0 }) => shownMs - sentMs)
      .sort((a, b) => a - b);
    const quantile = (part: number): number =>
      Math.round(latencies[Math.ceil(part * latencies.length) - 1] ?? NaN);

    const lostMs = performance.now();
    cluster.loseFirstRegion();
    await deliberatePause(options.promoteAfterMs, 'the failover tool detects the loss');
    await cluster.promoteStandby();
    await waitFor(() => canSignIn(remote), 'a sign-in', PATIENT);
    const signInMs = Math.round(performance.now() - lostMs);
    const texts = await traffic.finish(remote);
    const stored = new Set(texts);
    // Every user's first message after the loss counts, and the slowest decides.
    const firstSends = messages.filter(({ sentMs }) => sentMs > lostMs).slice(0, users.length);
    const getPause = (hasMoved: boolean): number => {
      const sends = firstSends.filter(({ sender }) => (sender % 3 === 0) === hasMoved);
      return Math.round(Math.max(...sends.map(({ ackedMs = Infinity }) => ackedMs)) - lostMs);
    };
    return {
      healthy: {
        sendToDisplayMs: { samples: sampled.length, p50: quantile(0.5), p99: quantile(0.99) },
        ...resume,
      },
      regionLost: {
        acknowledged: messages.filter(({ ackedMs }) => ackedMs !== undefined).length,
        lost: messages.filter(({ ackedMs }, i) => ackedMs !== undefined && !stored.has(String(i)))
          .length,
        duplicates: texts.length - stored.size,
        failedSends: messages.filter(({ hasFailed }) => hasFailed === true).length,
        sendsResumeMs: getPause(false),
        movedClientsResumeMs: getPause(true),
        signInMs,
      },
    };
  } finally {
    await traffic.stop();
  }
}

async function canSignIn(url: string): Promise<boolean> {
  const body = { username: 'user0', password: 'correct horse battery' };
  return (await call(url, 'POST', '/v1/auth/login', { body })).status === 200;
}

/** Times a reconnect through `remote` from opening the socket to `caughtUp`, with a cursor for each conversation. */
async function measureResume(
  home: string,
  remote: string,
  epoch: number,
): Promise<{ resumeMs: number; resumedConversations: number }> {
  const pair = (await createUsers(home, 'resume', 2)) as [Account, Account];
  const [{ accessToken: writer }, { accessToken: token }] = pair;
  const groups = await Promise.all(Array.from({ length: CHANGED }, () => createGroup(home, pair)));
  const send = async (conversationId: string) => {
    const message = {
      body: { message: { text: { body: 'Hello' } } },
    };
    const path = `/v1/conversations/${conversationId}/messages`;
    const { status, body } = await call(home, 'POST', path, { body: message, token: writer });
    if (status >= 300) throw new Error(`a send failed: ${JSON.stringify(body)}`);
    return { conversationId, epoch, sequence: Number(body['sequence']) };
  };
  const cursors = await Promise.all(groups.map(send));
  const { body } = await call(home, 'GET', '/v1/conversations?pageSize=200', { token });
  await Promise.all(groups.map(send));
  const hello = { token, resume: { syncToken: String(body['syncToken']), cursors } };
  const transport = await nodeWebSocket();
  const resumed = new Set<string>();
  const startMs = performance.now();
  return new Promise((done, fail) => {
    const socket = transport.open(remote, {
      opened: () => socket.send([{ id: 1, hello }]),
      closed: (code, reason) => fail(new Error(`the resume failed: ${code} ${reason}`)),
      frames: (frames) => {
        for (const item of frames.flatMap(({ rows }) => rows?.items ?? []))
          resumed.add(item.conversationId);
        if (frames.every(({ caughtUp }) => caughtUp === undefined)) return;
        done({
          resumeMs: Math.round(performance.now() - startMs),
          resumedConversations: resumed.size,
        });
        socket.close(1000, '');
      },
    });
  });
}
