/**
 * A single simulation run, with devices, gateways, a store, a network and disks that fail in ways determined by the
 * seed. All faults are then healed. The system must converge, and its guarantees must have held throughout.
 *
 *   chaos → heal → converge (every send answered, every device caught up) → read everything →
 *   cut the power once more → read everything again → check
 */
import { createHash, type Hash } from 'node:crypto';
import { listNodeIds } from '../../core/testing/wide-node-ids.ts';
import { decodeId, directConversationRaw, type ReplicaId } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { hex } from '../../core/bytes.ts';
import type { HistoryEvent } from '../checker/history.ts';
import { AvailabilityCheck } from './availability.ts';
import { SimRandom } from './sim-random.ts';
import { sumCounters } from './counters.ts';
import { readDirectories, listConversations } from './evidence.ts';
import { FaultInjector } from './faults.ts';
import { hasPendingExpiry, readConversation, type ExpectedConversation } from './final-log.ts';
import { holdReferences } from './held-references.ts';
import { isBehind, checkRun } from './run-checks.ts';
import { UserActions } from './user-actions.ts';
import { checkReplicas } from './replicas.ts';
import { ScriptedDevice } from './scripted-device.ts';
import { SdkDevice } from './sdk-device.ts';
import { checkSdk, readShownRows } from './sdk-checks.ts';
import { SdkUserActions } from './sdk-user-actions.ts';
import { ServicePublisher } from './service-publisher.ts';
import type { Swarm } from './swarm.ts';
import { VirtualAccounts, type Account } from './virtual-accounts.ts';
import { VirtualCluster } from './virtual-cluster.ts';
import { VirtualEngine } from './virtual-engine.ts';
import { VirtualGateway } from './virtual-gateway.ts';
import type { VirtualNodeOptions, VirtualNode } from './virtual-node.ts';
import { VirtualSocket, type DeviceSocketEvents } from './virtual-socket.ts';
import { VirtualTime, type Scope } from './virtual-time.ts';
import type { Mutant } from './mutants.ts';
import { asString } from './wire.ts';

export interface Outcome {
  readonly seed: number;
  readonly violations: readonly string[];
  /** A digest of every row and of every message sent on any socket. The same seed always produces the same digest. */
  readonly digest: string;
  readonly counts: Readonly<Record<string, number>>;
  /** Fault counts by kind. */
  readonly faults: Readonly<Record<string, number>>;
}

/** A lost hint is detected within five minutes. The rest is a safety margin. */
const CONVERGE_MS = 700_000;
const CONVERGE_POLL_MS = 200;
/** If a run processes this many events after healing, assume that it will never settle. */
const REST_EVENTS_MAX = 300_000;
const QUIET_MS = 5000;
const QUIET_MAX_MS = 60_000;

export class Simulation {
  readonly swarm: Swarm;
  readonly time: VirtualTime = new VirtualTime();
  readonly random: SimRandom;
  readonly accounts: VirtualAccounts;
  readonly users: Account[] = [];
  readonly devices: ScriptedDevice<VirtualSocket>[] = [];
  readonly sdks: SdkDevice[] = [];
  readonly people: UserActions;
  readonly sdkPeople: SdkUserActions;
  readonly cluster: VirtualCluster;
  readonly engine: VirtualEngine | undefined;
  readonly gateways: VirtualGateway[] = [];
  readonly faults: FaultInjector;
  readonly events: HistoryEvent[] = [];
  readonly violations: string[] = [];
  readonly trace: ((line: string) => void) | undefined;
  readonly #here: Scope;
  #publisher: ServicePublisher | undefined;
  #availability: AvailabilityCheck | undefined;
  readonly #hash: Hash = createHash('sha256');
  #messages = 0;
  #lastDisksLost = false;

  constructor(swarm: Swarm, trace?: (line: string) => void, weakness: Mutant = {}) {
    holdReferences();
    this.swarm = swarm;
    this.trace = trace;
    this.random = new SimRandom(swarm.seed).fork('world');
    this.#here = this.time.createScope('world');
    this.time.onThrow = (error, scope) =>
      this.reportViolation(
        `${scope.name} threw: ${error instanceof Error ? (error.stack ?? '') : String(error)}`,
      );
    this.accounts = new VirtualAccounts(this.random.fork('accounts'));
    this.engine =
      swarm.engine &&
      new VirtualEngine(swarm.engine, this.time.createScope('engine'), this.random.fork('engine'));
    const options: VirtualNodeOptions = {
      engine: this.engine,
      time: this.time,
      random: this.random.fork('node'),
      accounts: this.accounts,
      settings: swarm.node,
      log: this.#logger(),
      replicas: listNodeIds(swarm.nodes, swarm.node.hasWideIds) as readonly ReplicaId[],
      onExit: (node, error) => this.faults.onStoreExit(node, error),
      weakness,
    };
    this.cluster = new VirtualCluster(options, this.#here, swarm.spares);
    const { nodes } = this.cluster;
    for (let i = 0; i < swarm.gateways; i++) {
      const home = nodes[i % swarm.nodes] as VirtualNode;
      this.gateways.push(new VirtualGateway(options, this.cluster, i, home));
    }
    for (let i = 0; i < swarm.users; i++) this.users.push(this.accounts.signUp(`user${i}`));
    for (const account of this.users) {
      for (let i = 0; i < swarm.devicesEach; i++) this.devices.push(this.createDevice(account, i));
      if (this.random.chance(swarm.sdkShare)) this.#addSdk(account);
    }
    this.faults = new FaultInjector({
      swarm,
      here: this.#here,
      cluster: this.cluster,
      engine: this.engine,
      gateways: this.gateways,
      devices: this.devices,
      sdks: this.sdks,
      trace,
      reportViolation: (what) => this.reportViolation(what),
    });
    this.people = new UserActions({
      random: this.random.fork('people'),
      accounts: this.users,
      devices: this.devices,
      nowMs: () => this.time.nowMs,
      reportViolation: (what) => this.reportViolation(what),
    });
    this.sdkPeople = new SdkUserActions({
      random: this.random.fork('sdk-people'),
      accounts: this.users,
      groups: this.people.groups,
      deleted: this.people.deleted,
      nowMs: () => this.time.nowMs,
    });
  }

  /** The first or only node. */
  get node(): VirtualNode {
    return this.cluster.first;
  }

  async run(): Promise<Outcome> {
    const { swarm } = this;
    this.start();
    if (swarm.nodes > 1) this.#availability = new AvailabilityCheck(this);
    for (let i = 0; i < swarm.acts; i++)
      this.#here.after(this.random.unit() * swarm.chaosMs, () => this.act());
    this.#schedulePublishes();
    for (const fault of swarm.faults) this.#here.after(fault.atMs, () => this.faults.inject(fault));
    await this.time.runUntil(swarm.chaosMs, () => this.violations.length > 20);
    this.faults.heal();
    await this.converge();
    this.#availability?.stop();
    return this.finish();
  }

  start(): void {
    for (const node of this.cluster.members) node.start();
    for (const gateway of this.gateways) gateway.start();
    for (const device of this.devices) device.start();
    for (const sdk of this.sdks) sdk.start();
  }

  act(): void {
    const even = this.sdks.length / (this.sdks.length + this.devices.length);
    const share = this.swarm.isAboutPhones ? 0.9 : even;
    if (this.random.chance(share)) this.sdkPeople.act(this.random.pick(this.sdks));
    else this.people.act();
  }

  /** Waits until every device has caught up, and reports the devices that have not. */
  async converge(): Promise<void> {
    const fromMs = this.time.nowMs;
    const isDone = (): boolean => this.cluster.isUp && this.#laggards().length === 0;
    const eventsMax = this.time.fired + REST_EVENTS_MAX * this.swarm.nodes;
    const mayWait = (): boolean =>
      this.time.nowMs < fromMs + CONVERGE_MS &&
      this.time.fired < eventsMax &&
      !this.faults.isStoreHopeless;
    while (mayWait() && !isDone()) await this.time.runUntil(this.time.nowMs + CONVERGE_POLL_MS);
    if (!this.cluster.isUp)
      this.reportViolation(
        this.swarm.nodes === 1 ? 'the store did not come up' : 'the stores did not come up',
      );
    for (const who of this.#laggards()) this.reportViolation(`did not converge: ${who}`);
    // A device cannot detect some gaps by itself, such as a join whose push was lost or a rejected marker. These are
    // repaired within five minutes, by a check or a resend.
    for (let waitMs = QUIET_MS; mayWait(); waitMs = Math.min(waitMs * 2, QUIET_MAX_MS)) {
      await this.time.runUntil(this.time.nowMs + waitMs);
      const logs = await this.readAll();
      if (!logs.some((log) => isBehind(this, log))) return;
      if (waitMs === QUIET_MAX_MS && logs.some(hasPendingExpiry)) this.faults.alignClocks();
    }
  }

  async finish(): Promise<Outcome> {
    const before = await this.readAll();
    for (const gateway of this.gateways) gateway.kill();
    const { members } = this.cluster;
    // With an engine, the final power failure also destroys all disks.
    const areDisksLost = this.faults.engine?.mayLoseDisks === true;
    for (const node of members) node.crash('power');
    this.engine?.storage.crash();
    if (areDisksLost) for (const node of members) node.replaceDisk();
    this.#lastDisksLost = areDisksLost;
    for (const node of members) this.cluster.network.cutLinks(node);
    for (const node of members) node.start();
    for (const gateway of this.gateways) gateway.start();
    const after = await this.readAll();
    const all = [...this.devices, ...this.sdks];
    const untilMs = this.time.nowMs + 60_000;
    while (this.time.nowMs < untilMs && !all.every((device) => device.isSettled))
      await this.time.runUntil(this.time.nowMs + CONVERGE_POLL_MS);
    for (const sdk of this.sdks) sdk.finish();
    // Receipts and counts lag behind the rows.
    await this.time.runUntil(this.time.nowMs + QUIET_MS);
    // Devices resend the markers lost in the power failure, so read everything again.
    await this.#checkSdks(await this.readAll());
    const listed = await listConversations(this, after);
    const directories = await readDirectories(this);
    checkRun({ world: this, before, after, listed, directories });
    await checkReplicas(this, after);
    for (const log of after) this.#hash.update(JSON.stringify(log.rows));
    return {
      seed: this.swarm.seed,
      violations: this.violations,
      digest: this.#hash.digest('hex').slice(0, 16),
      counts: this.#counts(after),
      faults: Object.fromEntries(this.faults.inflicted),
    };
  }

  async #checkSdks(logs: readonly ExpectedConversation[]): Promise<void> {
    for (const sdk of this.sdks) {
      const { client } = sdk;
      if (client === undefined) this.reportViolation(`${sdk.name} does not run`);
      else
        await this.advanceUntilDone(async () => {
          const shown = await readShownRows(client, logs, sdk);
          checkSdk(sdk, logs, shown, (what) => this.reportViolation(what));
        });
    }
  }

  reportViolation(what: string): void {
    this.trace?.(`!! ${what}`);
    if (this.violations.length < 50 && !this.violations.includes(what)) this.violations.push(what);
  }

  #schedulePublishes(): void {
    const { publishBursts, chaosMs, faults } = this.swarm;
    // Skip runs with clock jumps. If the clock jumps by a day, the deduplication window expires and retries are stored
    // twice.
    if (publishBursts === 0 || faults.some(({ kind }) => kind === 'clock-jump')) return;
    const random = this.random.fork('service');
    const publisher = new ServicePublisher({
      time: this.#here,
      random,
      users: this.users,
      gateways: this.gateways,
      events: this.events,
      nowMs: () => this.time.nowMs,
      reportViolation: (what) => this.reportViolation(what),
    });
    this.#publisher = publisher;
    for (let i = 0; i < publishBursts; i++)
      this.#here.after(random.unit() * chaosMs, () => publisher.publishBurst());
  }

  // ---- devices

  /** The device connects to one of `gateways` and records its history in `events`. */
  createDevice(
    account: Account,
    i: number,
    { gateways, events: history }: Pick<Simulation, 'gateways' | 'events'> = this,
  ): ScriptedDevice<VirtualSocket> {
    const name = `${account.name}.${i}`;
    const scope = this.time.createScope(name);
    const random = this.random.fork(name);
    const { token } = this.accounts.signIn(account);
    return new ScriptedDevice({
      name,
      userId: account.userId,
      token,
      time: scope,
      random,
      world: {
        nowMs: () => this.time.nowMs,
        events: history,
        reportViolation: (what) => this.reportViolation(what),
        open: (events) => this.#openSocket({ name, scope, random }, events, gateways),
      },
    });
  }

  #addSdk(account: Account): void {
    const name = `${account.name}.sdk`;
    const random = this.random.fork(name);
    const { token, deviceId } = this.accounts.signIn(account);
    const sdk = new SdkDevice({
      name,
      userId: account.userId,
      deviceId,
      token,
      random,
      isRough: this.swarm.isAboutPhones,
      world: {
        nowMs: () => this.time.nowMs,
        newScope: () => this.time.createScope(name),
        events: this.events,
        reportViolation: (what) => this.reportViolation(what),
        open: (scope, events) => this.#openSocket({ name, scope, random }, events),
      },
    });
    this.sdks.push(sdk);
  }

  /** Connects to a running gateway. Returns undefined if there is none. */
  #openSocket(
    from: { readonly name: string; readonly scope: Scope; readonly random: SimRandom },
    events: DeviceSocketEvents,
    gateways: readonly VirtualGateway[] = this.gateways,
  ): VirtualSocket | undefined {
    const { name, scope, random } = from;
    const alive = gateways.filter(({ isAlive }) => isAlive);
    if (alive.length === 0) return undefined;
    const gateway = random.pick(alive);
    const socket = new VirtualSocket({
      device: scope,
      gateway: gateway.scope,
      random: random.fork(`socket-${this.time.fired}`),
      delayMaxMs: this.swarm.socketDelayMaxMs,
      events,
      trace: (direction, message) => this.#traceMessage(name, direction, message),
      onGatewayClose: () => gateway.counters.closedConnections++,
    });
    socket.open((opened) => gateway.accept(opened));
    return socket;
  }

  #traceMessage(name: string, direction: 'up' | 'down', message: string): void {
    this.#messages++;
    this.#hash.update(`${this.time.nowMs.toFixed(3)} ${name} ${direction} ${message}\n`);
    this.trace?.(
      `${this.time.nowMs.toFixed(1)} ${name} ${direction === 'up' ? '>' : '<'} ${message}`,
    );
  }

  #laggards(): string[] {
    const late = this.faults.engine?.isMoving === true ? ['the move of the logs'] : [];
    if (this.faults.isCommandPending) late.push('the command to add or remove a node');
    const heads = new Map<string, number>();
    for (const device of this.devices)
      for (const c of device.conversations.values())
        heads.set(c.id, Math.max(heads.get(c.id) ?? 0, c.head));
    for (const device of this.devices) {
      if (!device.isSettled) late.push(`${device.name} (${device.unanswered} unanswered)`);
      for (const c of device.conversations.values())
        if (c.isMember && c.cursor < (heads.get(c.id) ?? 0))
          late.push(`${device.name} is at ${c.cursor} of ${heads.get(c.id)} in ${c.id}`);
    }
    for (const sdk of this.sdks) if (!sdk.isSettled) late.push(`${sdk.name} (${sdk.owes})`);
    const unanswered = this.#publisher?.unanswered ?? 0;
    if (unanswered > 0) late.push(`the service (${unanswered} unanswered)`);
    return late;
  }

  // ---- final checks

  /** Reads the full contents of every conversation that could exist. */
  async readAll(): Promise<ExpectedConversation[]> {
    const raws = new Map<string, Uint8Array>();
    for (const a of this.users)
      for (const b of this.users) {
        const raw = directConversationRaw(a.user, b.user);
        raws.set(hex(raw), raw);
      }
    for (const id of this.people.groups) {
      const raw = decodeId('cnv', id);
      if (raw !== undefined) raws.set(hex(raw), raw);
    }
    const logs: ExpectedConversation[] = [];
    // A healthy cluster can be in the middle of a leadership transfer.
    if (!this.cluster.isUp)
      await this.time.runUntil(this.time.nowMs + 60_000, () => this.cluster.isUp);
    if (!this.cluster.isUp) {
      this.reportViolation('the logs cannot be read, because a store or a shard is down');
      return logs;
    }
    await this.advanceUntilDone(async () => {
      for (const raw of raws.values()) {
        const log = await this.cluster.read(raw, (reads) => readConversation(reads, raw));
        if (log !== undefined) logs.push(log);
      }
    });
    return logs;
  }

  /** Advances virtual time until `work` completes. */
  async advanceUntilDone(work: () => Promise<void>): Promise<void> {
    let isDone = false;
    const running = work().then(
      () => {
        isDone = true;
      },
      (error: unknown) => {
        isDone = true;
        this.reportViolation(`a last read failed: ${String(error)}`);
      },
    );
    await this.time.runUntil(this.time.nowMs + 60_000, () => isDone);
    if (!isDone) this.reportViolation('a last read did not end');
    else await running;
  }

  #counts(logs: readonly ExpectedConversation[]): Record<string, number> {
    return {
      events: this.time.fired,
      virtualMs: Math.round(this.time.nowMs),
      messages: this.#messages,
      rows: logs.reduce((sum, { rows }) => sum + rows.length, 0),
      conversations: logs.length,
      sends: this.events.filter(({ is }) => is === 'invoked').length,
      commits: this.events.filter(({ is }) => is === 'committed').length,
      publishBreaks: this.#publisher?.breaks ?? 0,
      nodes: this.swarm.nodes,
      mapVersions: this.cluster.map?.version ?? 0,
      probes: this.#availability?.succeeded ?? 0,
      degradedProbes: this.#availability?.succeededDegraded ?? 0,
      lives: this.cluster.nodes.reduce((sum, { lives }) => sum + lives, 0),
      storeEnds: this.faults.storeEnds,
      transfers: this.cluster.nodes.reduce((sum, { transfers }) => sum + transfers, 0),
      ...sumCounters([this.cluster, ...this.gateways].map(({ counters }) => counters)),
      ...this.#engineCounts(),
    };
  }

  #engineCounts(): Record<string, number> {
    if (this.engine === undefined) return {};
    const { liberties, shards } = this.engine.logs;
    return {
      ...liberties,
      trimmedShards: shards.filter(({ trimmed }) => trimmed > 0).length,
      moves: this.faults.engine?.moves ?? 0,
      lastDisksLost: Number(this.#lastDisksLost),
    };
  }

  #logger(): Logger {
    const writeLog = (level: string, message: string, fields?: object): void =>
      this.trace?.(
        `${this.time.nowMs.toFixed(1)} ${level} ${message} ${JSON.stringify(fields ?? {})}`,
      );
    const log: Logger = {
      debug: () => undefined,
      info: (message, fields) => writeLog('info', message, fields),
      warn: (message, fields) => writeLog('warn', message, fields),
      error: (message, fields) => {
        writeLog('error', message, fields);
        // The engine is allowed to fail occasionally, so these logged errors are expected.
        if (this.engine !== undefined && message.startsWith('the log engine is unavailable'))
          return;
        if (!this.faults.isDiskGuilty)
          this.reportViolation(`error: ${message} ${asString(fields?.cause)}`);
      },
      with: () => log,
    };
    return log;
  }
}
