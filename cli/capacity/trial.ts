/** Simulates users messaging each other on the trial nodes, and measures the resources used. */
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { rounded, type Run } from './fit.ts';
import { TRIAL_MESSAGE_BYTES, type Mix } from './habits.ts';
import { TrialDevice, failed, type Arrival } from './trial-device.ts';
import { TrialNodes, type NodesWanted, type Spent, type TrialPlace } from './trial-nodes.ts';
import { byPart } from './work.ts';

export interface TrialWanted extends NodesWanted {
  readonly groupMembers: number;
}

export interface Step extends Omit<Mix, 'groupMembers'> {
  /** Infinity means as fast as responses arrive. */
  readonly messagesPerSecond: number;
  readonly seconds: number;
}

export interface TrialRun extends Run {
  /** The error of the first rejected send, or '' if all sends were accepted. */
  readonly refusal: string;
}

/** Also the maximum group size in a trial. */
export const TRIAL_PEOPLE = 200;
/** The number of conversations is high enough that few messages share a marker or a storage block, as with real users. */
const DIRECTS_EACH = 10;
const GROUPS_EACH = 10;
const AT_ONCE = 16;
const UNDER_WAY_MAX = 400;
const WARM_MS = 1000;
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

/** Always cleans up the trial completely, whether it succeeds or fails. */
export async function withTrial<T>(
  place: TrialPlace,
  wanted: TrialWanted,
  work: (run: (step: Step) => Promise<TrialRun>) => Promise<T>,
): Promise<T> {
  const nodes = new TrialNodes(place, wanted);
  const trial = new Trial(nodes, wanted.groupMembers);
  try {
    await nodes.start();
    await trial.prepare();
    return await work((step) => trial.run(step));
  } catch (thrown) {
    // If a node has exited, that is the root cause of any other failure.
    nodes.check();
    throw thrown;
  } finally {
    trial.close();
    await nodes.stop();
  }
}

class Trial {
  readonly #nodes: TrialNodes;
  readonly #groupMembers: number;
  readonly #devices: TrialDevice[] = [];
  readonly #directs: Target[] = [];
  readonly #groups: Target[] = [];
  /** The latency of each message delivered in this step. */
  #delaysMs: number[] = [];
  #measuredFromMs = Infinity;
  #measuredUntilMs = Infinity;
  #marks = 0;
  #marksOwed = 0;
  #sent = 0;
  #underWay = 0;
  #acknowledged = 0;
  #refusal = '';

  constructor(nodes: TrialNodes, groupMembers: number) {
    this.#nodes = nodes;
    this.#groupMembers = groupMembers;
  }

  /** Sends the first message in every conversation, which costs several times as much as a later one. */
  async prepare(): Promise<void> {
    const { addresses } = this.#nodes;
    const devices = this.#devices;
    while (devices.length < TRIAL_PEOPLE)
      for (const address of addresses.slice(0, TRIAL_PEOPLE - devices.length))
        devices.push(new TrialDevice(address, (arrival) => this.#arrived(arrival)));
    const at = (i: number): TrialDevice => devices[i % TRIAL_PEOPLE] as TrialDevice;
    await this.#each(TRIAL_PEOPLE, (i) => at(i).join(`trial${i}`));
    for (let further = 1; further <= DIRECTS_EACH; further++)
      for (const [i, device] of devices.entries())
        this.#directs.push({ device, to: `direct:${at(i + further).userId}` });
    const size = this.#groupMembers;
    await this.#each(Math.ceil((TRIAL_PEOPLE * GROUPS_EACH) / size), async (i) => {
      const others = Array.from({ length: size - 1 }, (_, k) => at(i + k + 1).userId);
      this.#groups.push({ device: at(i), to: await at(i).found(others) });
    });
    const all = [...this.#directs, ...this.#groups];
    await this.#each(all.length, (i) => this.#first(all[i] as Target), UNDER_WAY_MAX / 4);
  }

  async run({ messagesPerSecond, seconds, ...step }: Step): Promise<TrialRun> {
    this.#marks = step.marks;
    this.#refusal = '';
    this.#delaysMs = [];
    this.#measuredFromMs = this.#measuredUntilMs = Infinity;
    const ended = new AbortController();
    const writing = this.#write(messagesPerSecond, step.groupShare, ended.signal);
    const [before, after] = await this.#sampled(seconds).finally(() => ended.abort());
    await writing;
    await this.#settled();
    const tookSeconds = (after.atMs - before.atMs) / 1000;
    const { shape } = this.#nodes;
    const delaysMs = Float64Array.from(this.#delaysMs).sort();
    return {
      shape,
      mix: { ...step, groupMembers: this.#groupMembers },
      connections: TRIAL_PEOPLE,
      messagesPerSecond: Math.round((after.acknowledged - before.acknowledged) / tookSeconds),
      isPaced: messagesPerSecond < Infinity && this.#refusal === '',
      cores: byPart((part) =>
        rounded(Math.max(0, after.cpu[part] - before.cpu[part]) / tookSeconds / shape.nodes),
      ),
      coresLeft: rounded(availableParallelism() - (after.own - before.own) / tookSeconds),
      p99Ms: rounded(delaysMs[Math.floor(delaysMs.length * 0.99)] ?? 0),
      syncsPerSecond: rounded((after.syncs - before.syncs) / tookSeconds / shape.nodes),
      refusal: this.#refusal,
    };
  }

  close(): void {
    for (const device of this.#devices) device.close();
  }

  async #sampled(seconds: number): Promise<readonly [Sample, Sample]> {
    const sample = async (): Promise<Sample> => {
      this.#nodes.check();
      const spent = await this.#nodes.spent();
      const { user, system } = process.cpuUsage();
      const own = (user + system) / 1e6;
      return { atMs: performance.now(), acknowledged: this.#acknowledged, ...spent, own };
    };
    await sleep(WARM_MS);
    const before = await sample();
    this.#measuredFromMs = performance.now() + AFTER_SAMPLE_MS;
    await sleep(seconds * 1000);
    this.#measuredUntilMs = performance.now();
    return [before, await sample()];
  }

  /** Latency is measured from the scheduled send time, so stalls are not hidden. */
  async #write(perSecond: number, groupShare: number, ended: AbortSignal): Promise<void> {
    const beganMs = performance.now();
    for (let count = 0; !ended.aborted; await sleep(1))
      while (perSecond > 0 && this.#underWay < UNDER_WAY_MAX) {
        const nowMs = performance.now();
        const dueMs = perSecond === Infinity ? nowMs : beganMs + (count * 1000) / perSecond;
        if (dueMs > nowMs) break;
        const isGroup = Math.floor(++count * groupShare) > Math.floor((count - 1) * groupShare);
        const toGroups = Math.floor(count * groupShare);
        const [targets, turn] = isGroup
          ? [this.#groups, toGroups]
          : [this.#directs, count - toGroups];
        this.#send(targets[turn % targets.length] as Target, dueMs, (refusal) => {
          this.#refusal ||= refusal;
        });
      }
  }

  #send({ device, to }: Target, dueMs: number, answered: (refusal: string) => void): void {
    const text = `${dueMs.toFixed(2)} ${this.#sent++} `.padEnd(TRIAL_MESSAGE_BYTES, WORDS);
    this.#underWay++;
    device.send(to, text, (refusal) => {
      this.#underWay--;
      if (refusal === '') this.#acknowledged++;
      answered(refusal);
    });
  }

  /** Leaders may still be changing just after a cluster starts. */
  async #first(target: Target): Promise<void> {
    for (let tries = 1; ; tries++) {
      const refusal = await new Promise<string>((done) => this.#send(target, 0, done));
      if (refusal === '') return;
      if (tries === TRIES_MAX) throw failed(`a message failed with ${refusal}`);
      await sleep(AGAIN_MS);
      this.#nodes.check();
    }
  }

  #arrived({ text, mark }: Arrival): void {
    const [nowMs, dueMs] = [performance.now(), Number.parseFloat(text)];
    const isMeasured = nowMs >= this.#measuredFromMs && dueMs <= this.#measuredUntilMs;
    if (isMeasured && dueMs > 0) this.#delaysMs.push(nowMs - dueMs);
    this.#marksOwed += this.#marks;
    if (this.#marksOwed >= 1) mark('delivered');
    if (this.#marksOwed >= 2) setTimeout(mark, READ_AFTER_MS, 'read').unref();
    this.#marksOwed %= 1;
  }

  async #settled(): Promise<void> {
    const untilMs = performance.now() + LAST_ONES_MS;
    while (this.#underWay > 0) {
      this.#nodes.check();
      if (performance.now() > untilMs) throw failed('messages were not acknowledged');
      await sleep(AGAIN_MS / 10);
    }
  }

  async #each(count: number, one: (i: number) => Promise<void>, atOnce = AT_ONCE): Promise<void> {
    let next = 0;
    const lane = async (): Promise<void> => {
      try {
        while (next < count) {
          this.#nodes.check();
          await one(next++);
        }
      } finally {
        next = count;
      }
    };
    // Wait for all lanes to finish before reporting a failure, so that a lane cannot connect after the devices are
    // closed.
    for (const ended of await Promise.allSettled(Array.from({ length: atOnce }, lane)))
      if (ended.status === 'rejected') throw ended.reason;
  }
}

interface Sample extends Spent {
  readonly atMs: number;
  readonly acknowledged: number;
  /** CPU time of this process, which generates the load. */
  readonly own: number;
}
