/**
 * Measures the CPU time of one slab and of one gRPC call between nodes. This process acts as many gateways: it sends the
 * same messages to a real store over one TLS Link and over many, and divides the extra CPU time by the extra slabs.
 *
 * A fit to the load tests cannot find this cost. In a small cluster nearly every slab also wakes a thread, which is far
 * more expensive, whereas a node with many Links handles many slabs per wakeup.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createSecureContext } from 'node:tls';
import { credentials } from '@grpc/grpc-js';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { encodeSend, NO_ID, SEND_FLAG } from '../../core/commands/command.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { hashPayload } from '../../core/commands/payload-hash.ts';
import { ReconnectingLink } from '../../core/wire/reconnecting-link.ts';
import { RECORD, forEachRecord, kindAt, type Slab } from '../../core/wire/record.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import { encodeRun } from '../../cluster/links/known-runs.ts';
import { createNodeCertificates } from '../../cluster/links/node-certificates.ts';
import { EMPTY_NOTICE, NoticeSender } from '../../cluster/links/node-notices.ts';
import { ANY_NODE } from '../../cluster/links/node-trust.ts';
import { LINK_PROTOCOL, dialTlsLink } from '../../cluster/links/tls-link.ts';
import { LOOPBACK } from '../../cluster/local/node-ports.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import type { Costs } from './costs.ts';
import { median, roundSignificant } from './fit.ts';
import { trialError } from './trial-device.ts';
import { TrialNodes, type TrialContext } from './trial-nodes.ts';
import { DEFAULT_USAGE } from './usage-profile.ts';

/** Also the number of sends in a round. */
const LINKS = 64;
const CONVERSATIONS = 1024;
const WARM_ROUNDS = 200;
const ROUNDS = 40;
const TURNS = 7;
const CALLERS = 16;
const ROUND_MS_MAX = 30_000;
const SETTLE_MS = 2500;
/** The node ID that this process uses. */
const OWN_NODE = 2;
const BODY = new Uint8Array(DEFAULT_USAGE.messageBytes);

interface CpuTime {
  readonly storeUs: number;
  readonly ownUs: number;
}

export async function measureLinks(context: TrialContext): Promise<Costs['linkUs']> {
  // Flush rarely, because a flush adds its cost to one of the turns.
  const options = {
    nodes: 1,
    isCluster: true,
    hasSearch: false,
    flushIntervalMs: CONFIG_TABLE.flushIntervalMs.max,
  };
  const nodes = new TrialNodes(context, options);
  let gateways: TrialGateways | undefined;
  try {
    await nodes.start();
    const certificates = await createNodeCertificates(nodes.getPeerAccess().secret, REAL_CLOCK);
    const call = await measureCall(nodes, certificates);
    gateways = new TrialGateways(nodes, certificates);
    await sleep(SETTLE_MS);
    await gateways.run(LINKS, WARM_ROUNDS);
    const turns: CpuTime[] = [];
    while (turns.length < TURNS) {
      const [one, many] = [await gateways.run(1, ROUNDS), await gateways.run(LINKS, ROUNDS)];
      const slabs = many.slabs - one.slabs;
      turns.push({
        storeUs: (many.storeUs - one.storeUs) / slabs,
        ownUs: (many.ownUs - one.ownUs) / slabs,
      });
    }
    const [storeSlab, gatewaySlab] = [
      roundSignificant(median(turns.map(({ storeUs }) => storeUs))),
      roundSignificant(median(turns.map(({ ownUs }) => ownUs))),
    ];
    if (storeSlab <= 0 || gatewaySlab <= 0)
      throw trialError('this machine is too busy (the cost of a slab was lost in the noise)');
    return { storeSlab, gatewaySlab, call };
  } finally {
    gateways?.close();
    await nodes.stop();
  }
}

async function measureCall(nodes: TrialNodes, { ca, key, cert }: PemBundle): Promise<number> {
  const address = `${LOOPBACK}:${nodes.getPeerAccess().port}`;
  const tls = credentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(cert));
  const options = { 'grpc.enable_http_proxy': 0, 'grpc.ssl_target_name_override': ANY_NODE };
  const senders = Array.from({ length: CALLERS }, () => new NoticeSender(options));
  const turns: number[] = [];
  try {
    while (turns.length < TURNS) {
      const { storeUs, ownUs } = await measureCpu(nodes, async () => {
        for (let round = 0; round < ROUNDS; round++)
          await Promise.all(senders.map((sender) => sender.send(address, tls, EMPTY_NOTICE)));
      });
      turns.push((storeUs + ownUs) / ROUNDS / CALLERS);
    }
  } finally {
    for (const sender of senders) sender.disconnect();
  }
  return roundSignificant(median(turns));
}

async function measureCpu(nodes: TrialNodes, work: () => Promise<void>): Promise<CpuTime> {
  nodes.assertRunning();
  const before = await nodes.readUsage();
  const ownBefore = process.threadCpuUsage();
  await work();
  const { user, system } = process.threadCpuUsage(ownBefore);
  const after = await nodes.readUsage();
  return { storeUs: (after.cpu.store - before.cpu.store) * 1e6, ownUs: user + system };
}

class TrialGateways {
  readonly #nodes: TrialNodes;
  readonly #links: readonly ReconnectingLink[];
  readonly #users = Array.from({ length: CONVERSATIONS + 1 }, () => randomBytes(16));
  #sent = 0;
  #pending = 0;
  #slabs = 0;
  #endRound: (problem?: string) => void = () => undefined;

  constructor(nodes: TrialNodes, certificates: PemBundle) {
    const { port, cluster } = nodes.getPeerAccess();
    const target = {
      ...{ host: LOOPBACK, port, servername: ANY_NODE, ALPNProtocols: [LINK_PROTOCOL] },
      secureContext: createSecureContext(certificates),
    };
    const run = encodeRun({ data: 'trial', start: 1, name: 'trial', earlier: [] });
    const greeting = {
      cluster,
      node: String(OWN_NODE),
      lane: 'gateway',
      level: String(FEATURE_LEVEL_MAX),
      ...run,
    };
    this.#nodes = nodes;
    this.#links = Array.from({ length: LINKS }, () => {
      const link: ReconnectingLink = new ReconnectingLink({
        ...{ to: 'the store', timers: REAL_TIMERS, log: NOOP_LOGGER },
        connect: () => dialTlsLink(connect(target), greeting),
        onConnect: () => undefined,
        onDisconnect: () => this.#endRound('a Link to the temporary server was lost'),
        onSlab: (slab) => {
          if (!slab.isEmpty) this.#readSlab(slab);
          link.recycle(slab);
        },
      });
      link.connect();
      return link;
    });
  }

  /** Each round spreads its sends over this many Links, and waits for their commits. */
  async run(links: number, rounds: number): Promise<CpuTime & { readonly slabs: number }> {
    const commands = Array.from({ length: rounds }, () =>
      Array.from({ length: LINKS }, () => this.#encodeNextSend()),
    );
    let slabs = 0;
    const time = await measureCpu(this.#nodes, async () => {
      this.#slabs = 0;
      for (const round of commands) await this.#runRound(round, links);
      slabs = this.#slabs + links * rounds;
    });
    return { ...time, slabs };
  }

  close(): void {
    for (const link of this.#links) link.stop();
  }

  async #runRound(commands: readonly Uint8Array[], links: number): Promise<void> {
    const ended = new Promise<string | undefined>((done) => (this.#endRound = done));
    const deadline = setTimeout(this.#endRound, ROUND_MS_MAX, 'messages were not acknowledged');
    this.#pending = commands.length;
    for (const [i, command] of commands.entries())
      this.#links[i % links]?.write({ kind: RECORD.command, request: i + 1 }, command);
    const problem = await ended;
    clearTimeout(deadline);
    if (problem !== undefined) throw trialError(problem);
  }

  #readSlab(slab: Slab): void {
    this.#slabs++;
    forEachRecord(slab, (at) => {
      const kind = kindAt(slab, at);
      if (kind === RECORD.error) this.#endRound('this machine is too busy (a send was rejected)');
      else if (kind === RECORD.commit && --this.#pending === 0) this.#endRound();
    });
  }

  #encodeNextSend(): Uint8Array {
    const at = this.#sent++ % CONVERSATIONS;
    const [caller = NO_ID, peer = NO_ID] = this.#users.slice(at, at + 2);
    return encodeDirectSend(caller, peer);
  }
}

export function encodeDirectSend(caller: Uint8Array, peer: Uint8Array): Uint8Array {
  const clientMessageId = randomBytes(16);
  return encodeSend({
    ...{ key: directConversationRaw(caller, peer), caller, peer, device: caller },
    ...{ flags: SEND_FLAG.countable | SEND_FLAG.direct, bodyKind: BODY_KIND.message },
    ...{ timeMs: 0, clientSeq: 0, after: 0, target: 0, expireAfterS: 0, threadRoot: 0 },
    ...{ outbox: NO_ID, clientMessageId, mentions: new Uint8Array(0), body: BODY },
    payloadHash: hashPayload(new Uint8Array(32), clientMessageId, BODY),
  });
}
