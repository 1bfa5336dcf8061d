/** Simulates users messaging each other on the trial nodes, and measures the resources used. */
import { setTimeout as sleep } from 'node:timers/promises';
import { roundSignificant, type Run } from './fit.ts';
import { getMergedShare, TRIAL_MESSAGE_BYTES, type MessageMix } from './usage-profile.ts';
import { TrialDevice, trialError, type ReceivedMessage } from './trial-device.ts';
import {
  TrialNodes,
  type NodeAddress,
  type TrialNodesOptions,
  type ResourceUsage,
  type TrialContext,
} from './trial-nodes.ts';
import { mapParts, type Part } from './work.ts';
import { readMachineResources } from '../../platform/system/machine-resources.ts';

export interface TrialOptions extends TrialNodesOptions {
  readonly groupMembers: number;
  /** The direct conversations that each user starts. */
  readonly directsEach?: number;
}

export interface Step extends Omit<MessageMix, 'groupMembers'> {
  /** Infinity means as fast as responses arrive. */
  readonly messagesPerSecond: number;
  readonly seconds: number;
}

export interface TrialRun extends Run {
  /** The error of the first rejected send, or '' if all sends were accepted. */
  readonly refusal: string;
}

/** Also the maximum group size in a trial. */
export const TRIAL_USERS = 200;
/** Use enough conversations that messages rarely share a marker or a storage block, which matches real traffic. */
const DIRECTS_EACH = 10;
const GROUPS_EACH = 10;
const AT_ONCE = 16;
const IN_FLIGHT_MAX = 400;
const WARM_MS = 500;
const SESSION_ROUNDS = 4;
const SESSION_WARM_ROUNDS = 16;
const IDLE_SECONDS = 3;
/** Sampling the nodes' resource usage delays messages. This is how long to wait for the delayed messages to arrive. */
const AFTER_SAMPLE_MS = 100;
const READ_AFTER_MS = 500;
const LAST_ONES_MS = 30_000;
const TRIES_MAX = 20;
const AGAIN_MS = 250;
const WORDS = 'shall we meet at the station tomorrow or is next week better for you ';

interface Target {
  readonly device: TrialDevice;
  readonly to: string;
}

interface Targets {
  readonly directs: Target[];
  readonly groups: Target[];
}

/** Always cleans up the trial completely, whether it succeeds or fails. */
export async function withTrial<T>(
  context: TrialContext,
  wanted: TrialOptions,
  work: (trial: Trial) => Promise<T>,
): Promise<T> {
  const nodes = new TrialNodes(context, wanted);
  const trial = new Trial(nodes, wanted.groupMembers);
  try {
    await nodes.start();
    await trial.prepare(wanted.directsEach);
    return await work(trial);
  } catch (thrown) {
    // If a node has exited, that is the root cause of any other failure.
    nodes.assertRunning();
    throw thrown;
  } finally {
    trial.close();
    await nodes.stop();
  }
}

export class Trial {
  readonly #nodes: TrialNodes;
  readonly #groupMembers: number;
  readonly #devices: TrialDevice[] = [];
  readonly #online: Targets = { directs: [], groups: [] };
  readonly #offline: Targets = { directs: [], groups: [] };
  /** The latency of each message delivered in this step. */
  #delaysMs: number[] = [];
  #measuredFromMs = Infinity;
  #measuredUntilMs = Infinity;
  #markersPerMessage = 0;
  #markersDue = 0;
  #sent = 0;
  #inFlight = 0;
  #acknowledged = 0;
  #rejection = '';

  constructor(nodes: TrialNodes, groupMembers: number) {
    this.#nodes = nodes;
    this.#groupMembers = groupMembers;
  }

  async prepare(directsEach: number = DIRECTS_EACH): Promise<void> {
    const { addresses } = this.#nodes;
    const devices = this.#devices;
    while (devices.length < TRIAL_USERS)
      for (const address of addresses.slice(0, TRIAL_USERS - devices.length))
        devices.push(new TrialDevice(address, (arrival) => this.#onMessage(arrival)));
    const at = (i: number): TrialDevice => devices[i % TRIAL_USERS] as TrialDevice;
    await this.#runConcurrently(TRIAL_USERS, (i) => at(i).signUpAndConnect(`trial${i}`));
    await this.#createConversations(this.#online, devices, directsEach);
  }

  /** Adds users who never connect, and conversations in which the online users write to them. */
  async addOfflineUsers(): Promise<void> {
    await this.#runConcurrently(TRIAL_USERS, (i) => {
      const device = new TrialDevice(this.#nodes.addresses[0] as NodeAddress, () => undefined);
      this.#devices.push(device);
      return device.signUp(`offline${i}`);
    });
    await this.#createConversations(this.#offline, this.#devices.slice(TRIAL_USERS), 1);
  }

  registerPush(getSubscription: (index: number) => string): Promise<void> {
    return this.#runConcurrently(this.#devices.length, async (i) =>
      this.#devices[i]?.registerPush(getSubscription(i)),
    );
  }

  /** Sends the first message in every conversation up front, because it is several times as expensive as later ones. */
  async #createConversations(
    { directs, groups }: Targets,
    recipients: readonly TrialDevice[],
    directsEach: number,
  ): Promise<void> {
    const getSender = (i: number): TrialDevice => this.#devices[i % TRIAL_USERS] as TrialDevice;
    const getUserId = (i: number): string => recipients[i % TRIAL_USERS]?.userId ?? '';
    for (let further = 1; further <= directsEach; further++)
      for (let i = 0; i < TRIAL_USERS; i++)
        directs.push({ device: getSender(i), to: `direct:${getUserId(i + further)}` });
    const size = this.#groupMembers;
    await this.#runConcurrently(Math.ceil((TRIAL_USERS * GROUPS_EACH) / size), async (i) => {
      const others = Array.from({ length: size - 1 }, (_, k) => getUserId(i + k + 1));
      groups.push({ device: getSender(i), to: await getSender(i).createGroup(others) });
    });
    const all = [...directs, ...groups];
    await this.#runConcurrently(
      all.length,
      (i) => this.#sendFirst(all[i] as Target),
      IN_FLIGHT_MAX / 4,
    );
  }

  async run({ messagesPerSecond, seconds, ...step }: Step): Promise<TrialRun> {
    this.#markersPerMessage = step.marks;
    this.#rejection = '';
    this.#delaysMs = [];
    this.#measuredFromMs = this.#measuredUntilMs = Infinity;
    const ended = new AbortController();
    const writing = this.#generateLoad(this.#online, { ...step, messagesPerSecond }, ended.signal);
    const [before, after] = await this.#takeSamples(seconds).finally(() => ended.abort());
    await writing;
    await this.#waitForPending();
    const tookSeconds = (after.atMs - before.atMs) / 1000;
    const { shape } = this.#nodes;
    const delaysMs = Float64Array.from(this.#delaysMs).sort();
    return {
      shape,
      mix: { ...step, groupMembers: this.#groupMembers, mergedShare: getMergedShare(step.marks) },
      connections: TRIAL_USERS,
      messagesPerSecond: Math.round((after.acknowledged - before.acknowledged) / tookSeconds),
      isPaced: messagesPerSecond < Infinity && this.#rejection === '',
      cores: mapParts((part) =>
        roundSignificant(
          Math.max(0, after.cpu[part] - before.cpu[part]) / tookSeconds / shape.nodes,
        ),
      ),
      coresLeft: roundSignificant(
        readMachineResources().cores - (after.own - before.own) / tookSeconds,
      ),
      p99Ms: roundSignificant(delaysMs[Math.floor(delaysMs.length * 0.99)] ?? 0),
      syncsPerSecond: roundSignificant((after.syncs - before.syncs) / tookSeconds / shape.nodes),
      refusal: this.#rejection,
    };
  }

  /** Sends all of the step's messages, however long that takes, and waits for their commits. */
  async sendAll(to: 'online' | 'offline', step: Step): Promise<void> {
    const { messagesPerSecond: rate, marks, seconds } = step;
    const targets = to === 'online' ? this.#online : this.#offline;
    this.#markersPerMessage = marks;
    this.#rejection = '';
    const deadline = AbortSignal.timeout(seconds * 1000 + LAST_ONES_MS);
    await this.#generateLoad(targets, step, deadline, rate * seconds);
    await this.#waitForPending();
    if (this.#rejection !== '' || deadline.aborted)
      throw trialError(
        `this machine is too busy (messages failed with ${this.#rejection || 'no response'})`,
      );
  }

  /** Returns the CPU time of one operation in µs, summed over all nodes, above the time that idle nodes use. */
  async measureSessions(operation: 'reconnect' | 'refresh'): Promise<Record<Part, number>> {
    const repeat = async (rounds: number): Promise<Sample> => {
      for (let round = 0; round < rounds; round++)
        await this.#runConcurrently(TRIAL_USERS, async (i) => this.#devices[i]?.[operation]());
      return this.takeSample();
    };
    const [before, after] = [await repeat(SESSION_WARM_ROUNDS), await repeat(SESSION_ROUNDS)];
    const [idleBefore, idleAfter] = await this.#takeSamples(IDLE_SECONDS);
    const idleScale = (after.atMs - before.atMs) / (idleAfter.atMs - idleBefore.atMs);
    return mapParts((part) => {
      const idle = (idleAfter.cpu[part] - idleBefore.cpu[part]) * idleScale;
      const seconds = Math.max(0, after.cpu[part] - before.cpu[part] - idle);
      return roundSignificant((seconds * 1e6) / SESSION_ROUNDS / TRIAL_USERS);
    });
  }

  close(): void {
    for (const device of this.#devices) device.close();
  }

  async takeSample(): Promise<Sample> {
    this.#nodes.assertRunning();
    const rows = await this.#nodes.countRowWrites();
    const spent = await this.#nodes.readUsage();
    const { user, system } = process.cpuUsage();
    const own = (user + system) / 1e6;
    return { atMs: performance.now(), acknowledged: this.#acknowledged, ...spent, rows, own };
  }

  async #takeSamples(seconds: number): Promise<readonly [Sample, Sample]> {
    await sleep(WARM_MS);
    const before = await this.takeSample();
    this.#measuredFromMs = performance.now() + AFTER_SAMPLE_MS;
    await sleep(seconds * 1000);
    this.#measuredUntilMs = performance.now();
    return [before, await this.takeSample()];
  }

  /** Latency is measured from the scheduled send time, so stalls are not hidden. */
  async #generateLoad(
    { directs, groups }: Targets,
    { messagesPerSecond: perSecond, groupShare }: Pick<Step, 'messagesPerSecond' | 'groupShare'>,
    ended: AbortSignal,
    countMax = Infinity,
  ): Promise<void> {
    const beganMs = performance.now();
    for (let count = 0; !ended.aborted; await sleep(1))
      while (perSecond > 0 && this.#inFlight < IN_FLIGHT_MAX) {
        const nowMs = performance.now();
        const dueMs = perSecond === Infinity ? nowMs : beganMs + (count * 1000) / perSecond;
        if (count === countMax) return;
        if (dueMs > nowMs) break;
        const isGroup = Math.floor(++count * groupShare) > Math.floor((count - 1) * groupShare);
        const toGroups = Math.floor(count * groupShare);
        const [targets, turn] = isGroup ? [groups, toGroups] : [directs, count - toGroups];
        this.#send(targets[turn % targets.length] as Target, dueMs, (rejection) => {
          this.#rejection ||= rejection;
        });
      }
  }

  #send({ device, to }: Target, dueMs: number, answered: (rejection: string) => void): void {
    const text = `${dueMs.toFixed(2)} ${this.#sent++} `.padEnd(TRIAL_MESSAGE_BYTES, WORDS);
    this.#inFlight++;
    device.send(to, text, (rejection) => {
      this.#inFlight--;
      if (rejection === '') this.#acknowledged++;
      answered(rejection);
    });
  }

  /** Leaders may still be changing just after a cluster starts. */
  async #sendFirst(target: Target): Promise<void> {
    for (let tries = 1; ; tries++) {
      const rejection = await new Promise<string>((done) => this.#send(target, 0, done));
      if (rejection === '') return;
      if (tries === TRIES_MAX) throw trialError(`a message failed with ${rejection}`);
      await sleep(AGAIN_MS);
      this.#nodes.assertRunning();
    }
  }

  #onMessage({ text, sendMarker }: ReceivedMessage): void {
    const [nowMs, dueMs] = [performance.now(), Number.parseFloat(text)];
    const isMeasured = nowMs >= this.#measuredFromMs && dueMs <= this.#measuredUntilMs;
    if (isMeasured && dueMs > 0) this.#delaysMs.push(nowMs - dueMs);
    this.#markersDue += this.#markersPerMessage;
    if (this.#markersDue >= 1) sendMarker('delivered');
    if (this.#markersDue >= 2) setTimeout(sendMarker, READ_AFTER_MS, 'read').unref();
    this.#markersDue %= 1;
  }

  async #waitForPending(): Promise<void> {
    const untilMs = performance.now() + LAST_ONES_MS;
    while (this.#inFlight > 0) {
      this.#nodes.assertRunning();
      if (performance.now() > untilMs) throw trialError('messages were not acknowledged');
      await sleep(AGAIN_MS / 10);
    }
  }

  async #runConcurrently(
    count: number,
    one: (i: number) => Promise<void>,
    atOnce = AT_ONCE,
  ): Promise<void> {
    let next = 0;
    const lane = async (): Promise<void> => {
      try {
        while (next < count) {
          this.#nodes.assertRunning();
          await one(next++);
        }
      } finally {
        next = count;
      }
    };
    // Wait for all workers to finish before reporting a failure, so that none of them can open a connection after the
    // devices are closed.
    for (const ended of await Promise.allSettled(Array.from({ length: atOnce }, lane)))
      if (ended.status === 'rejected') throw ended.reason;
  }
}

export interface Sample extends ResourceUsage {
  readonly atMs: number;
  readonly rows: number;
  readonly acknowledged: number;
  /** CPU time of this process, which generates the load. */
  readonly own: number;
}
