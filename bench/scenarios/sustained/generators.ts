/** Divides the communities among generator processes, and commands them as one. */
import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { getModuleUrl } from '../../../tests/harness/checkout.ts';
import { COMMUNITY_USERS } from '../../load/community.ts';
import { GENERATOR_FLAGS } from '../../load/fleet.ts';
import { Children } from './children.ts';
import type { Community } from './dataset.ts';
import type { Commands, Request, Response } from './generator.ts';
import { mergeObservations, type MergedObservations } from './observations.ts';
import { divide, getSourceAddress, type Plan } from './plan.ts';
import { sum } from './samples.ts';
import type { Endpoint } from './session.ts';
import type { Load } from './workload.ts';

const PROGRAM = fileURLToPath(new URL('./generator.ts', import.meta.url));
const CONNECTS_AT_ONCE = 64;

export class Generators {
  readonly children = new Children('generator');
  readonly #plan: Plan;
  readonly #processes: readonly ChildProcess[];
  readonly #pending = new Map<number, (response: Response) => void>();
  #users: readonly number[] = [];
  #notifications = 0;
  #lastId = 0;

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#processes = Array.from({ length: plan.generators }, () =>
      this.children
        .add(fork(PROGRAM, { execArgv: GENERATOR_FLAGS }))
        .on('message', (response: Response) => this.#pending.get(response.id)?.(response)),
    );
  }

  /** Communities are dealt to the endpoints in turn. With `centrifugoKey`, the devices are Centrifugo's clients. */
  async prepare(
    all: readonly Community[],
    endpoints: readonly Endpoint[],
    centrifugoKey?: string,
  ): Promise<void> {
    const { generators } = this.#plan;
    const users = all.length * COMMUNITY_USERS;
    const remaining = all.map((community, i) => {
      const sourceAddress = getSourceAddress(this.#plan, i * COMMUNITY_USERS);
      const endpoint = { ...(endpoints[i % endpoints.length] as Endpoint), sourceAddress };
      return { ...community, offline: [], endpoint };
    });
    const sizes = divide(
      all.length,
      this.#processes.map(() => 1),
    );
    this.#users = sizes.map((size) => size * COMMUNITY_USERS);
    const folderUrl = getModuleUrl('clients/sdk/src/connection');
    await this.#call('prepare', (index) => {
      const communities = remaining.splice(0, sizes[index]);
      return [{ communities, index, generators, users }, folderUrl, centrifugoKey ?? null];
    });
  }

  /** Connects devices until `count` are online. */
  async connect(count: number = sum(this.#users)): Promise<void> {
    const counts = divide(count, this.#users);
    const atOnce = Math.ceil(CONNECTS_AT_ONCE / counts.length);
    await this.#call('connect', (i) => [counts[i] ?? 0, atOnce]);
  }

  async start(load: Load): Promise<void> {
    await this.#call('start', () => [load]);
  }

  /** Stops the load, and returns the number of deliveries that do not arrive. */
  async finish(): Promise<number> {
    return sum(await this.#call('finish', () => []));
  }

  async expireTokens(share: number): Promise<void> {
    await this.#call('expireTokens', () => [share]);
  }

  /** The mock push service runs in this process. */
  countNotification(): void {
    this.#notifications++;
  }

  async observe(): Promise<MergedObservations> {
    const merged = mergeObservations(await this.#call('observe', () => []));
    return { ...merged, counts: { ...merged.counts, notifications: this.#notifications } };
  }

  #call<K extends keyof Commands>(
    name: K,
    getArgs: (index: number) => Parameters<Commands[K]>,
  ): Promise<Awaited<ReturnType<Commands[K]>>[]> {
    const calls = this.#processes.map(async (child, i) => {
      const request: Request = { id: ++this.#lastId, name, args: getArgs(i) };
      const { result, error } = await new Promise<Response>((done) => {
        this.#pending.set(request.id, done);
        // `children.failure` reports a generator that has exited.
        child.send(request, () => undefined);
      });
      this.#pending.delete(request.id);
      if (error !== undefined) throw new TypeError(`generator ${i + 1} failed: ${error}`);
      return result as Awaited<ReturnType<Commands[K]>>;
    });
    return Promise.all(calls);
  }
}

/** The last minute waits for the deliveries in flight, which can be its slowest. */
export async function endMinute(
  generators: Pick<Generators, 'finish' | 'observe'>,
  isLast: boolean,
): Promise<MergedObservations & { readonly lost: number }> {
  const lost = isLast ? await generators.finish() : 0;
  return { ...(await generators.observe()), lost };
}
