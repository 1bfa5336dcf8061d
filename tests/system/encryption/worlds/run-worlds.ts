/**
 * Runs seeded worlds of complete SDK clients against a real server. Consecutive seeds share a server, and pause together
 * for the actions that affect all of it. A seed reproduces its world's actions, alone or in its batch, but not their timing.
 */
import type { ActionName } from '../../../../clients/sdk/test/conversation-actions.ts';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import { ACCOUNT_ACTIONS, DEVICE_ACTIONS } from './account-actions.ts';
import type { Action } from './action.ts';
import { CHAT_ACTIONS, createDirect, createGroup, resumeEncryption } from './chat-actions.ts';
import { type Chat, recordDeletion } from './chat-model.ts';
import { checkWorld } from './final-check.ts';
import { MESSAGE_ACTIONS } from './message-actions.ts';
import { HOUR_MS, WorldServer } from './world-server.ts';
import { World } from './world.ts';

export const WORLDS_PER_SERVER = 5;
const USERS = 4;
const LOST_STEPS = 6;
const STEP_MS_MAX = 180_000;

type ServerActionName = 'passTime' | 'backUpAndRestore';
type WorldActionName = Exclude<ActionName, ServerActionName>;

const WORLD_ACTIONS: Readonly<Record<WorldActionName, Action>> = {
  ...MESSAGE_ACTIONS,
  ...CHAT_ACTIONS,
  ...DEVICE_ACTIONS,
  ...ACCOUNT_ACTIONS,
};

/** The default weight is 3. Actions that end a conversation or an account are rare, so that histories grow. */
const WEIGHTS: Partial<Record<WorldActionName, number>> = {
  send: 30,
  joinByLink: 12,
  addMember: 6,
  clearHistory: 9,
  linkDevice: 6,
  goOffline: 8,
  turnOnEncryption: 12,
  resetEncryption: 5,
  recoverDevice: 8,
  removeDevice: 8,
  setTimer: 5,
  setRetention: 4,
  markRead: 5,
  close: 2,
  deleteConversation: 1,
  eraseUser: 1,
  deleteAccount: 1,
};
const DRAWS = (Object.keys(WORLD_ACTIONS) as WorldActionName[]).flatMap((name) =>
  Array.from({ length: WEIGHTS[name] ?? 3 }, () => name),
);
/** A restore also takes back sessions and keys, which the model does not follow. */
const LOST_DRAWS = DRAWS.filter((name) => !(name in ACCOUNT_ACTIONS));

/** Batches take these plans in turn. Some have no restore, because it re-creates every group and can thus hide a fault. */
const PLANS: readonly ((batch: Batch) => Promise<void>)[][] = [
  [(batch) => batch.passTime()],
  [(batch) => batch.backUpAndRestore({ keepsSessions: true })],
  [],
  [(batch) => batch.passTime(), (batch) => batch.backUpAndRestore({ keepsSessions: false })],
  [(batch) => batch.passTime({ limitsRetention: true })],
  [(batch) => batch.passTime(), (batch) => batch.passTime()],
];

export interface Failure {
  readonly seed: number;
  readonly error: string;
  readonly steps: readonly string[];
}

export interface Outcome {
  readonly failures: Failure[];
  /** How often each action ran. */
  readonly counts: Record<string, number>;
}

export interface RunOptions {
  readonly first: number;
  readonly worlds: number;
  readonly steps: number;
  onEnd?(world: World, failure: Failure | undefined): void;
}

export async function runWorlds(options: RunOptions): Promise<Outcome> {
  const names: readonly string[] = [
    ...Object.keys(WORLD_ACTIONS),
    ...(['passTime', 'backUpAndRestore'] satisfies ServerActionName[]),
  ];
  const outcome: Outcome = {
    failures: [],
    counts: Object.fromEntries(names.map((name) => [name, 0])),
  };
  const seeds = Array.from({ length: options.worlds }, (_, i) => options.first + i);
  for (const [index, batch] of Map.groupBy(seeds, (seed) =>
    Math.floor((seed - 1) / WORLDS_PER_SERVER),
  ))
    await new Batch(batch, options, outcome).run(PLANS[index % PLANS.length] ?? []);
  return outcome;
}

export function describeFailure({ seed, error, steps }: Failure, stepCount: number): string {
  const command = `npm run worlds -- --real --worlds 1 --first ${seed} --steps ${stepCount}`;
  return [`seed ${seed} FAILED: ${command}`, ...steps, error].join('\n    ');
}

class Batch {
  readonly #server = new WorldServer();
  readonly #options: RunOptions;
  readonly #outcome: Outcome;
  /** The worlds that have not failed. */
  readonly #worlds: Set<World>;

  constructor(seeds: readonly number[], options: RunOptions, outcome: Outcome) {
    this.#worlds = new Set(seeds.map((seed) => new World(seed, this.#server)));
    this.#options = options;
    this.#outcome = outcome;
  }

  async run(plan: (typeof PLANS)[number]): Promise<void> {
    const steps = Math.ceil(this.#options.steps / (plan.length + 1));
    try {
      await this.#server.start();
      await this.#inEachWorld((world) => runStep(world, 'start', () => populate(world)));
      for (const runServerAction of plan) {
        await this.#takeSteps(steps, DRAWS);
        await runServerAction(this);
      }
      await this.#takeSteps(steps, DRAWS);
      await this.#inEachWorld((world) => runStep(world, 'check', () => checkWorld(world)));
      for (const world of this.#worlds) this.#options.onEnd?.(world, undefined);
    } finally {
      await Promise.all([...this.#worlds].map((world) => world.stop()));
      await this.#server.remove();
    }
  }

  /** A day passes, because the server enforces the operator's retention period daily. */
  async passTime({ limitsRetention = false } = {}): Promise<void> {
    if (limitsRetention) {
      await this.#server.limitRetention();
      await this.#inEachWorld(async ({ people }) => {
        for (const device of people.flatMap(({ devices }) => devices))
          if (device.isOnline) await device.waitUntilLive();
      });
    }
    this.#server.leap(25 * HOUR_MS);
    await this.#act('passTime', async (world) => {
      for (const chat of world.model.chats) await waitForExpiry(world, chat);
    });
  }

  async backUpAndRestore({ keepsSessions }: { keepsSessions: boolean }): Promise<void> {
    await this.#server.backUp();
    const models = new Map([...this.#worlds].map((world) => [world, structuredClone(world.model)]));
    for (const world of this.#worlds) world.steps.push('(backup)');
    await this.#takeSteps(LOST_STEPS, LOST_DRAWS);
    await this.#server.restore(keepsSessions);
    await this.#act('backUpAndRestore', async (world) => {
      const listKeys = (): string[] =>
        world.model.chats.flatMap(({ messages }) => messages.map(({ key }) => key));
      const sent = listKeys();
      const encrypted = world.model.chats.filter((chat) => chat.isEncrypted).map(({ id }) => id);
      world.model = models.get(world) ?? world.model;
      for (const key of new Set(sent).difference(new Set(listKeys()))) world.lostKeys.add(key);
      for (const person of world.people)
        for (const device of person.devices)
          if (!keepsSessions) await world.signInAgain(person, device);
          else if (device.isOnline) await device.waitUntilLive();
      for (const chat of world.model.chats)
        if (!chat.isEncrypted && encrypted.includes(chat.id)) await resumeEncryption(world, chat);
    });
  }

  #act(name: ServerActionName, work: (world: World) => Promise<void>): Promise<void> {
    return this.#inEachWorld(async (world) => {
      await runStep(world, name, () => work(world));
      this.#count(name);
    });
  }

  #takeSteps(count: number, draws: readonly WorldActionName[]): Promise<void> {
    return this.#inEachWorld(async (world) => {
      for (let taken = 0; taken < count;) {
        const name = world.pick(draws) ?? 'send';
        if (await runStep(world, name, () => WORLD_ACTIONS[name](world))) {
          this.#count(name);
          taken++;
        } else world.steps.pop();
      }
    });
  }

  #count(name: ActionName): void {
    this.#outcome.counts[name] = (this.#outcome.counts[name] ?? 0) + 1;
  }

  async #inEachWorld(work: (world: World) => Promise<void>): Promise<void> {
    const run = async (world: World): Promise<void> => {
      try {
        await work(world);
      } catch (error) {
        const failure = { seed: world.seed, error: String(error), steps: [...world.steps] };
        this.#worlds.delete(world);
        this.#outcome.failures.push(failure);
        this.#options.onEnd?.(world, failure);
        await world.stop();
      }
    };
    await Promise.all([...this.#worlds].map(run));
  }
}

/** Some SDK calls wait without a limit, so a step has one. */
async function runStep<T>(world: World, name: string, work: () => Promise<T>): Promise<T> {
  world.steps.push(name);
  const { promise, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error(`${name} did not finish`)), STEP_MS_MAX);
  try {
    return await Promise.race([work(), promise]);
  } finally {
    clearTimeout(timer);
  }
}

async function populate(world: World): Promise<void> {
  for (let i = 0; i < USERS; i++) await world.signUp();
  await createGroup(world, 'encrypted');
  await createDirect(world);
  if (world.chance(0.5)) await createGroup(world, world.chance(0.6) ? 'backend' : 'plaintext');
}

async function waitForExpiry(world: World, chat: Chat): Promise<void> {
  const { keepMs } = await world.fetchState(chat);
  for (const message of chat.messages) {
    message.age = 'old';
    if (message.isDeleted || !(message.expires || keepMs || world.server.hasRetention)) continue;
    await waitFor(async () => {
      const route = `GET conversations/parley:${chat.id}/messages/${message.sequence}`;
      const { status, json } = await world.server.backend.request<{
        message?: { content?: object };
      }>(route);
      return status === 404 || (status === 200 && json.message?.content === undefined);
    }, `${message.text} in ${chat.label} to expire`);
    recordDeletion(message);
  }
}
