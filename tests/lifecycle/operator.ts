/** Runs the operator's commands. With a source of randomness, it also chooses nodes at random and kills processes. */
import assert from 'node:assert/strict';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitForSuccess } from '../../core/testing/wait-for.ts';
import type { CommandResult, Installation, Machine } from './installation.ts';
import { WAIT } from './world.ts';

/** About as long as a command or a startup takes. */
const KILL_DELAY_MS_MAX = 4000;
const KILL_DELAY_MS_MIN = 500;

export class Operator {
  readonly installation: Installation;
  /** The processes that were killed, for the test's output. */
  readonly kills: string[] = [];
  readonly #random: (() => number) | undefined;

  constructor(installation: Installation, random: (() => number) | undefined) {
    this.installation = installation;
    this.#random = random;
  }

  /** Returns a random node, or else the one at `index`. The newest node is the least likely to have anything stored locally. */
  pickNode(index = -1): Machine {
    const { installation } = this;
    return installation.getNode(
      this.#random ? Math.floor(this.#random() * installation.nodes.length) : index,
    );
  }

  async start(node: Machine): Promise<void> {
    if (this.#random) {
      const starting = node.boot().catch((error: unknown) => error);
      await this.#killLater(node);
      const error = await starting;
      if (error instanceof Error) assert.match(error.message, /exited with code null/);
    }
    await node.boot();
  }

  /** Runs a command on a stopped node. If the command is killed, repeating it must succeed. */
  async runOffline(node: Machine, ...args: string[]): Promise<void> {
    const { code, stderr } = await this.tryOffline(node, args);
    assert.equal(code, 0, stderr);
  }

  /** Returns the result of the first run that is not killed. */
  async tryOffline(node: Machine, args: readonly string[]): Promise<CommandResult> {
    const first = this.#random && (await this.#runAndKill(node, args));
    return first && first.code !== null ? first : node.tryRun(args);
  }

  /** Runs a command while a node crashes and restarts. The operator then repeats the command until it succeeds. */
  async runOnline(
    node: Machine,
    args: readonly string[],
    isDone?: () => Promise<boolean>,
  ): Promise<void> {
    if (!this.#random) {
      await node.run(...args);
      return;
    }
    const [{ code }] = await Promise.all([this.#runAndKill(node, args), this.crashNode()]);
    if (code !== 0) await waitForSuccess(async () => (await isDone?.()) || node.run(...args), WAIT);
  }

  async crashNode(): Promise<void> {
    if (!this.#random) return;
    const node = this.pickNode();
    await this.#killLater(node);
    await node.boot();
  }

  async #runAndKill(node: Machine, args: readonly string[]): Promise<CommandResult> {
    const delayMs = this.#pickDelayMs();
    const result = await node.tryRun(args, delayMs);
    if (result.code === null) this.kills.push(`parley ${args[0]} after ${delayMs} ms`);
    return result;
  }

  async #killLater(node: Machine): Promise<void> {
    const delayMs = this.#pickDelayMs();
    await deliberatePause(delayMs, 'the moment of the crash');
    await node.killAll();
    this.kills.push(`node ${node.id} after ${delayMs} ms`);
  }

  #pickDelayMs(): number {
    return Math.round(
      KILL_DELAY_MS_MIN + (this.#random?.() ?? 0) * (KILL_DELAY_MS_MAX - KILL_DELAY_MS_MIN),
    );
  }
}
