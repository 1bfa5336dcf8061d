/**
 * Simulates users with several devices who take random actions (world/actions.ts) while some responses are lost. At the
 * end, a new device of every user must read what it should and send, and nobody may decrypt anything else
 * (world/final-checks.ts). Forward secrecy is on for three seeds in four.
 */
import type { ActionName } from './conversation-actions.ts';
import { addDevice } from './world/account-actions.ts';
import { ACTIONS } from './world/actions.ts';
import { createGroup } from './world/conversation-changes.ts';
import { verifyWorld } from './world/final-checks.ts';
import { type Action, type SimulationResult, World } from './world/world.ts';

export interface E2eeSimulationOptions {
  readonly seed: number;
  readonly devices: number;
  readonly steps: number;
  /** Called with a log line for each event. */
  readonly trace?: (line: string) => void;
}

const GROUPS = 2;
const USERS_MIN = 3;
const DEVICES_PER_USER = 2.5;

/** A world whose seed is a multiple of this draws `KEY_ACTIONS` more often, because their faults need several in a row. */
export const KEY_SEED_STEP = 3;
const KEY_ACTIONS: readonly string[] = [
  'createRecoveryKey',
  'recoverDevice',
  'removeDevice',
  'changePassword',
  'resetPassword',
] satisfies ActionName[];
const KEY_ACTION_FACTOR = 4;

export class E2eeSimulation {
  readonly #options: E2eeSimulationOptions;
  readonly #world: World;

  constructor(options: E2eeSimulationOptions) {
    this.#options = options;
    this.#world = new World(options.seed);
    this.#world.server.hasForwardSecrecy = options.seed % 4 !== 0;
    if (options.trace !== undefined) this.#world.server.trace = options.trace;
  }

  run(): Promise<SimulationResult> {
    return this.#world.turns.run(() => this.#live());
  }

  async #live(): Promise<SimulationResult> {
    const world = this.#world;
    const { seed, devices, steps, trace } = this.#options;
    const users = Math.max(USERS_MIN, Math.round(devices / DEVICES_PER_USER));
    for (let i = 0; i < users; i++) await world.signUp();
    for (let i = users; i < devices; i++) await addDevice(world, world.random.pick(world.users));
    for (let i = 0; i < GROUPS; i++) createGroup(world.pickActor(), 'mls');
    const deck = buildDeck(seed);
    while (world.step++ < steps) {
      const actor = world.pickActor();
      const { name, run } = world.random.pick(deck);
      trace?.(`${actor.device.parts.deviceId}: ${name}`);
      await run(actor);
    }
    trace?.('final checks');
    // Checking forward secrecy takes longer than the rest of a run.
    await verifyWorld(world, seed % 4 === 1);
    const { entries } = world.server.recorded;
    world.outcome.renewals = entries.filter(({ name }) => name === 'renewal').length;
    for (const device of [...world.devices, ...world.intruders.map((each) => each.device)])
      await device.port.stop();
    return world.outcome;
  }
}

/** Has each action as many times as its weight. */
function buildDeck(seed: number): { readonly name: string; readonly run: Action[1] }[] {
  return Object.entries(ACTIONS).flatMap(([name, [weight, run]]) => {
    const isFavored = seed % KEY_SEED_STEP === 0 && KEY_ACTIONS.includes(name);
    return Array.from({ length: weight * (isFavored ? KEY_ACTION_FACTOR : 1) }, () => ({
      name,
      run,
    }));
  });
}
