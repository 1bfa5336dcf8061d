/** The gateway's part of `node-share`: the same DMs and markers with few connected users, and with a full node's. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { TrialNodes } from '../../cli/capacity/trial-nodes.ts';
import { DEFAULT_USAGE } from '../../cli/capacity/usage-profile.ts';
import { createUsers, mapParallel, type Account } from '../../tests/harness/users/accounts.ts';
import { LoadClient } from '../load/load-client.ts';
import { readSocketLimits } from '../../tests/harness/machine.ts';
import { computeMedians } from '../compare/medians.ts';
import { READ_AFTER_MS } from './node-share-gateways.ts';
import { SETTLE_MS, fetchResidentBytes, measureAboveIdle, sendBursts } from './node-share-load.ts';
import type { BenchOptions, Report } from '../options.ts';
import { toDirectTarget } from '../load/send-load.ts';

/** The number of users in the calibration of `parley capacity`. */
const FEW = 200;
const WARM_RATE = 1000;
const TEXT = Buffer.alloc(DEFAULT_USAGE.messageBytes, 'chat ');

/** Returns the reason if this machine cannot open that many connections. */
export function checkConnections(connections: number): string | undefined {
  const { files, ports } = readSocketLimits();
  const max = Math.min(files, ports);
  if (connections > 0 && connections <= FEW) return `--connections must be 0 or above ${FEW}`;
  if (connections <= max) return undefined;
  return `this machine allows ${max} connections: lower --connections, or raise "ulimit -n" and net.ipv4.ip_local_port_range`;
}

export async function measureConnections(node: TrialNodes, options: BenchOptions): Promise<Report> {
  const users = await createUsers(node.addresses[0]?.url ?? '', 'share', options.connections);
  const devices = new Devices(node, users);
  const send = (): void => devices.send();
  const read = async () => {
    const { cpu } = await node.readUsage();
    return {
      gatewayUs: cpu.gateway * 1e6,
      storeUs: cpu.store * 1e6,
      mainUs: cpu.main * 1e6,
      deliveries: devices.deliveries,
    };
  };
  const measure = async (connections: number) => {
    await devices.grow(connections);
    // The warm-up also creates every conversation.
    const seconds = Math.max(options.warm, connections / 2 / WARM_RATE);
    await sendBursts({ rate: WARM_RATE, seconds }, send);
    await sleep(SETTLE_MS);
    const turns: unknown[] = [];
    while (turns.length < options.turns) turns.push(await measureAboveIdle(options, read, send));
    return {
      connections,
      residentBytes: await fetchResidentBytes(node),
      ...(computeMedians(turns) as Report),
    };
  };
  try {
    const [few, full] = [await measure(FEW), await measure(users.length)];
    const bytesPerConnection = Math.round(
      (full.residentBytes - few.residentBytes) / (users.length - FEW),
    );
    return { few, full, bytesPerConnection, failures: devices.failures };
  } finally {
    devices.close();
  }
}

class Devices {
  readonly #node: TrialNodes;
  readonly #users: readonly Account[];
  readonly #clients: LoadClient[] = [];
  #sent = 0;
  deliveries = 0;
  /** Rejected sends and lost connections. */
  failures = 0;

  constructor(node: TrialNodes, users: readonly Account[]) {
    this.#node = node;
    this.#users = users;
  }

  async grow(count: number): Promise<void> {
    const from = this.#clients.length;
    await mapParallel(count - from, (i) => this.#connect(from + i));
  }

  /** Each even user writes to the next user. */
  send(): void {
    const from = 2 * (this.#sent++ % (this.#clients.length >> 1));
    this.#clients[from]?.send(toDirectTarget(this.#users[from + 1]), TEXT, (outcome) => {
      if (outcome !== 'commit') this.failures++;
    });
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  async #connect(i: number): Promise<void> {
    const { url = '', webSocketUrl = '' } = this.#node.addresses[0] ?? {};
    const client: LoadClient = new LoadClient({
      onRow: (conversation, sequence) => {
        if (i % 2 === 0) return;
        this.deliveries++;
        client.markDelivered(conversation, sequence);
        setTimeout(() => client.markRead(conversation, sequence), READ_AFTER_MS);
      },
      closed: () => {
        this.failures++;
      },
    });
    this.#clients[i] = client;
    await client.connect({ url, webSocketUrls: [webSocketUrl] }, this.#users[i] as Account, {
      marks: false,
    });
  }
}
