/**
 * Compares push and events with the reference model. Each phase mixes random actions, bursts and faults, lets the workers
 * finish, and then sends every user a DM, whose badge reveals the stored count of the scenario's conversation.
 */
import assert from 'node:assert/strict';
import { it } from 'mocha';
import type { Clock } from '../../core/clock.ts';
import { encodeUuid } from '../../core/ids.ts';
import { deriveSeeds } from '../../core/testing/test-seed.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { checkEvents } from './event-check.ts';
import { DESKTOP_USER, PushDevices } from './push-devices.ts';
import { PushWorkers, type PushStores } from './push-workers.ts';
import { getRawId, Scenario, USERS } from './scenario.ts';

const PHASES = 3;
const ACTIONS = 15;
/** A round makes about half as many calls, and a fault comes before or after one. */
const FAULT_PLACES = [...Array(40).keys()];
const ROUND_MS = 400;
const JUMP_MS = 2_500;
/** Covers the wait for an active user, or a takeover and two claims. */
const SETTLE_MS = 50_000;
const PROBE_MS = 10_000;

/** `PUSH_MODEL_SEEDS` overrides the number of seeds. */
export function testPushModel(
  seeds: number,
  openStores: (clock: Clock) => Promise<PushStores>,
): void {
  for (const seed of deriveSeeds(Number(process.env['PUSH_MODEL_SEEDS'] || seeds)))
    it(`matches the reference model (seed ${seed})`, async () => {
      const time = new VirtualTime();
      await new PushRun(seed, time, await openStores(time)).run();
    });
}

class PushRun {
  readonly #scenario: Scenario;
  readonly #time: VirtualTime;
  readonly #stores: PushStores;
  readonly #devices: PushDevices;
  readonly #workers: PushWorkers;

  constructor(seed: number, time: VirtualTime, stores: PushStores) {
    this.#scenario = new Scenario(seed, false);
    this.#time = time;
    this.#stores = stores;
    this.#devices = new PushDevices(this.#scenario, time);
    this.#workers = new PushWorkers(this.#scenario, time, stores, this.#devices);
  }

  async run(): Promise<void> {
    const scenario = this.#scenario;
    const { model, world } = scenario;
    try {
      await scenario.start();
      model.online.add(DESKTOP_USER);
      // In a large cluster, a leader may have no route to a connected user.
      world.addRoutes([...model.online].filter(() => scenario.chance(0.8)).map(getRawId));
      this.#devices.observe();
      for (let phase = 0; phase < PHASES; phase++) await this.#runPhase();
      await world.node.until(checkEvents(scenario));
      scenario.end();
      this.#devices.observe();
      await this.#pass(PROBE_MS);
      this.#devices.checkSettled();
      assert.deepEqual(this.#devices.violations, []);
      const members = USERS.map((user) => ({
        user: encodeUuid(user),
        conversation: encodeUuid(scenario.id),
      }));
      assert.deepEqual(await this.#stores.unread.load(members), [], 'the states at the end');
    } catch (error) {
      throw new Error(`${String(error)}\n${scenario.history.join('\n')}`, { cause: error });
    } finally {
      await this.#workers.stop();
    }
  }

  async #runPhase(): Promise<void> {
    const [scenario, devices, workers] = [this.#scenario, this.#devices, this.#workers];
    const faultShare = scenario.pick([0, 0.1, 0.3]);
    workers.rejectedShare = scenario.pick([0, 0, 0.3]);
    for (let i = 0; i < ACTIONS; i++) {
      scenario.act();
      if (scenario.chance(0.03)) scenario.sendBurst();
      devices.observe();
      if (scenario.chance(0.1)) devices.usedMs = this.#time.nowMs();
      if (scenario.chance(faultShare)) this.#injectFault();
      if (scenario.chance(0.7))
        await this.#pass(scenario.pick([ROUND_MS, ROUND_MS, JUMP_MS, 6_000]));
    }
    workers.endFaults();
    scenario.history.push('settle');
    await this.#pass(SETTLE_MS);
    devices.checkSettled();
    scenario.sendProbes();
    devices.observe();
    await this.#pass(PROBE_MS);
    devices.checkProbes();
  }

  #injectFault(): void {
    const scenario = this.#scenario;
    this.#devices.hadFault = true;
    const kind = scenario.pick(['crash', 'crash', 'error', 'handover'] as const);
    if (kind !== 'handover') return this.#workers.scheduleFault(kind, scenario.pick(FAULT_PLACES));
    scenario.history.push(kind);
    this.#workers.handOver();
  }

  async #pass(ms: number): Promise<void> {
    await this.#scenario.settle(20);
    this.#scenario.history.push(`  at ${this.#time.monotonicMs()} ms`);
    for (let leftMs = ms; leftMs > 0; leftMs -= JUMP_MS) {
      await this.#workers.step(Math.min(leftMs, JUMP_MS));
      assert.equal(this.#devices.violations.length, 0, this.#devices.violations.join('; '));
    }
  }
}
