/**
 * `push-rows`: counts the PostgreSQL rows that push writes per message, with the sizing guide's mix of DMs and groups.
 * Every user has a push device. A recipient is either connected and reads in time, or is offline and reads after the
 * notification. Each conversation gets one message, so no two messages share a row.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { DEFAULT_USAGE } from '../../cli/capacity/usage-profile.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import {
  call,
  createGroup,
  createUsers,
  mapParallel,
  type Account,
} from '../../tests/harness/users/accounts.ts';
import { LoadClient } from '../load/load-client.ts';
import type { BenchOptions, Report } from '../options.ts';
import { toDirectTarget } from '../load/send-load.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';
import { countWrittenRows, subtractRows } from '../../tests/harness/written-rows.ts';

const NOTIFIED_PERCENTS = [0, 20, 60];
const USERS_MIN = 60;
const READ_MS = 500;
/** PostgreSQL publishes an idle connection's statistics within ten seconds. */
const STATISTICS_MS = 11_000;
const LATE_MS = 60_000;
const PUSH_SCHEMA = 'parley_push.';

interface Chat {
  readonly conversationId: string;
  readonly sender: Account;
  /** The recipients who read only after their notification. */
  readonly late: readonly Account[];
}

interface Marker {
  readonly conversationId: string;
  readonly sequence: number;
}

type Unread = ReadonlyMap<Account, readonly Marker[]>;

export async function runPushRows(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const { rate, seconds } = options;
  const { dataDir } = server;
  if (dataDir === undefined || (await countWrittenRows(dataDir)) === undefined)
    throw new TypeError('push-rows needs the embedded PostgreSQL: omit --url and its settings');
  const messages = rate * seconds;
  const load = new MixedLoad(server);
  try {
    // There must be enough pairs of users for every DM to be different.
    await load.createUsers(Math.max(USERS_MIN, Math.ceil(3 * Math.sqrt(messages))));
    const phases = new Map<number, readonly Chat[]>();
    for (const percent of NOTIFIED_PERCENTS)
      phases.set(percent, await load.createChats(messages, percent));
    await load.start();
    const report: Record<string, Report> = {};
    let before = await waitForLastWrite(dataDir);
    for (const [percent, chats] of phases) {
      const unread = await load.run(chats, rate);
      const after = await waitForLastWrite(dataDir);
      const written = subtractRows(after, before);
      const perMessage = (count: number): number => Number((count / messages).toFixed(3));
      report[`notified${percent}`] = {
        pushRowsPerMessage: perMessage(sumPushRows(written)),
        rowsPerMessageByTable: Object.fromEntries(
          written.map(([table, count]) => [table, perMessage(count)]),
        ),
        ...load.check(unread),
      };
      before = after;
    }
    return report;
  } finally {
    await load.stop();
  }
}

function sumPushRows(rows: Iterable<readonly [string, number]>): number {
  return [...rows].reduce(
    (sum, [name, count]) => sum + (name.startsWith(PUSH_SCHEMA) ? count : 0),
    0,
  );
}

/** Returns the statistics once push has stopped writing. */
async function waitForLastWrite(dataDir: string): Promise<ReadonlyMap<string, number>> {
  for (let total = -1, changedMs = 0; ; await sleep(1000)) {
    const rows = (await countWrittenRows(dataDir)) ?? new Map<string, number>();
    if (sumPushRows(rows) !== total) changedMs = performance.now();
    else if (performance.now() - changedMs > STATISTICS_MS) return rows;
    total = sumPushRows(rows);
  }
}

class MixedLoad {
  readonly #server: ServerUnderLoad;
  readonly #service = new FakeWebPush();
  readonly #endpoints = new Map<Account, string>();
  readonly #clients: LoadClient[] = [];
  readonly #memberLists = new Set<string>();
  #online: readonly Account[] = [];
  #offline: readonly Account[] = [];

  constructor(server: ServerUnderLoad) {
    this.#server = server;
  }

  async createUsers(count: number): Promise<void> {
    this.#online = await createUsers(this.#server.url, 'online', count);
    this.#offline = await createUsers(this.#server.url, 'offline', count);
  }

  /** The shares of groups and of offline recipients are exact, so that runs are comparable. */
  createChats(count: number, notifiedPercent: number): Promise<Chat[]> {
    const isGroup = createAlternator(DEFAULT_USAGE.groupShare * 100);
    const isOffline = createAlternator(notifiedPercent);
    return mapParallel(count, async () => {
      const length = isGroup() ? DEFAULT_USAGE.groupMembers - 1 : 1;
      const pools = Array.from({ length }, () => (isOffline() ? this.#offline : this.#online));
      const members = this.#pickMembers([this.#online, ...pools]);
      const [sender, peer] = members as [Account, Account];
      const conversationId =
        length > 1
          ? await createGroup(this.#server.url, members)
          : (await this.#send(sender, toDirectTarget(peer), true)).conversationId;
      return { conversationId, sender, late: members.filter((one) => this.#offline.includes(one)) };
    });
  }

  /** A user's first notification also counts all their conversations, so every user gets one before the measurement. */
  async start(): Promise<void> {
    await this.#service.start();
    const late = [...this.#online, ...this.#offline];
    for (const account of late) {
      const subscription = this.#service.subscribe();
      this.#endpoints.set(account, subscription.endpoint);
      const push = { provider: 'webpush', token: JSON.stringify(subscription) };
      await this.#request(account, 'PATCH', `/v1/devices/${account.deviceId}`, { push });
    }
    const [sender] = (await createUsers(this.#server.url, 'greeter', 1)) as [Account];
    const conversationId = await createGroup(this.#server.url, [sender, ...late]);
    await this.run([{ conversationId, sender, late }], 1);
    for (const [turn, account] of this.#online.entries()) {
      const client: LoadClient = new LoadClient({
        onRow: (id, sequence) => setTimeout(() => client.markRead(id, sequence), READ_MS),
        closed: () => undefined,
      });
      this.#clients.push(client);
      await client.connect(this.#server, account, { marks: true, turn });
    }
  }

  /** Sends one message to each chat. Returns the messages that the late recipients then read. */
  async run(chats: readonly Chat[], rate: number): Promise<Unread> {
    const unread = new Map<Account, Marker[]>();
    this.#service.taken.length = 0;
    await Promise.all(
      chats.map(async ({ conversationId, sender, late }, i) => {
        await sleep((i * 1000) / rate);
        const marker = await this.#send(sender, conversationId, false);
        for (const account of late) unread.set(account, [...(unread.get(account) ?? []), marker]);
      }),
    );
    await waitFor(
      () => this.check(unread).lost === 0,
      () => `${this.check(unread).lost} missing notifications`,
      { timeoutMs: LATE_MS },
    );
    for (const [account, read] of unread)
      await this.#request(account, 'POST', '/v1/receipts', { read });
    return unread;
  }

  /** Compares the notifications of the last run with its messages. */
  check(unread: Unread): Record<'notifications' | 'lost' | 'extra' | 'wrongBadges', number> {
    const pushes = this.#service.taken.filter(({ payload }) => payload['kind'] === 'message');
    const counts = { notifications: pushes.length, lost: 0, extra: pushes.length, wrongBadges: 0 };
    for (const [account, markers] of unread) {
      const own = pushes.filter(({ endpoint }) => endpoint === this.#endpoints.get(account));
      const notified = new Set(own.map(({ payload }) => payload['conversationId']));
      for (const { conversationId } of markers)
        if (notified.has(conversationId)) counts.extra--;
        else counts.lost++;
      if (own.at(-1)?.payload['badge'] !== markers.length) counts.wrongBadges++;
    }
    return counts;
  }

  stop(): Promise<void> {
    for (const client of this.#clients) client.close();
    return this.#service.stop();
  }

  /** Picks one user from each pool. The users differ, and have no conversation yet. */
  #pickMembers(pools: readonly (readonly Account[])[]): Account[] {
    for (;;) {
      const members = pools.map((pool) => pool[Math.floor(Math.random() * pool.length)] as Account);
      const key = members
        .map(({ userId }) => userId)
        .sort()
        .join();
      if (new Set(members).size < pools.length || this.#memberLists.has(key)) continue;
      this.#memberLists.add(key);
      return members;
    }
  }

  async #send(sender: Account, to: string, silent: boolean): Promise<Marker> {
    const message = { silent, text: { body: 'hello '.repeat(DEFAULT_USAGE.messageBytes / 6) } };
    const path = `/v1/conversations/${to}/messages`;
    const sent = await this.#request(sender, 'POST', path, { body: { message } });
    return { conversationId: String(sent['conversationId']), sequence: Number(sent['sequence']) };
  }

  async #request(account: Account, method: string, path: string, body: object): Promise<Report> {
    const response = await call(this.#server.url, method, path, {
      body,
      token: account.accessToken,
    });
    if (response.status < 300) return response.body;
    throw new TypeError(`${path} failed: ${response.status} ${JSON.stringify(response.body)}`);
  }
}

/** Returns a function that returns true in `percent` of 100 calls, evenly spaced. */
function createAlternator(percent: number): () => boolean {
  let calls = 0;
  return () => (++calls * percent) % 100 < percent;
}
