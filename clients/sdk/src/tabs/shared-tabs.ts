/**
 * Lets all tabs of a browser profile work at once. The tab that owns the data leads, and the others follow it. This
 * module only listens for other tabs. The rest is loaded when a second tab appears. See README.md.
 */
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { Outbox } from '../outbox/outbox.ts';
import { under } from '../storage/store-port.ts';
import type { ChannelConstructor, ChannelLike } from './channel-locks.ts';
import type { EngineInternals } from '../engine.ts';
import type { Follower } from './follower.ts';
import type { Leader } from './leader.ts';
import type { Envelope } from './tab-messages.ts';
import type { TabSession } from './tab-session.ts';
import type { TabGroup, TabsPort, WriteListener } from './tabs-port.ts';

/** Pass the result to `createClient` as `tabs`. `Channel` defaults to the platform's BroadcastChannel. */
export function sharedTabs(Channel?: ChannelConstructor): TabsPort {
  return (internals) => new ChannelTabGroup(internals, Channel);
}

/**
 * Chooses one tab for a side effect, such as a sound. Call it in every tab with the same key. It resolves to true in the
 * tab with the highest priority, and always in a client without `tabs`.
 */
export async function electTab(client: Client, key: string, priority = 0): Promise<boolean> {
  return getEngine(client).tabs?.session?.elect(key, priority) ?? true;
}

class ChannelTabGroup implements TabGroup {
  /** Called with the writes that other tabs make to the `own` database. */
  readonly writeListeners: Set<WriteListener> = new Set();
  session: TabSession | undefined;
  isLeading = false;
  /** True from the loss of the data until this tab begins to take it back. */
  hasResigned = false;
  readonly #internals: EngineInternals;
  readonly #Channel: ChannelConstructor | undefined;
  #channel: ChannelLike | undefined;
  #loading: Promise<TabSession | undefined> | undefined;

  constructor(internals: EngineInternals, Channel: ChannelConstructor | undefined) {
    this.#internals = internals;
    this.#Channel = Channel;
  }

  get leader(): Leader | undefined {
    const leader = this.session?.leader;
    return leader?.isClosed ? undefined : leader;
  }

  get isFollowing(): boolean {
    return this.session?.follower !== undefined;
  }

  open(name: string): void {
    // Tabs of different releases can share a channel only while their messages are compatible.
    this.#channel ??= new (this.#Channel ?? BroadcastChannel)(`${name}:tabs1`);
    this.#channel.onmessage = ({ data }: { readonly data: Envelope }) =>
      void this.#load().then((session) => session?.receive(data));
  }

  close(): void {
    this.isLeading = false;
    this.session?.close();
    this.#channel?.close();
    this.session = this.#channel = this.#loading = undefined;
  }

  /** Resolves to false if no leader responds. */
  async follow(lockName: string): Promise<boolean> {
    return (await this.#load())?.follow(lockName) ?? false;
  }

  /** Moves the sends that other tabs left in the queue to the outbox. */
  async takeQueued(): Promise<void> {
    const queued = await this.#internals.store.readOwn('meta', under('queue'));
    if (queued.length > 0) await (await this.#load())?.takeQueued();
  }

  /** Queues the sends that this tab could no longer store when it stopped. */
  async queueUnsaved(outbox: Outbox): Promise<void> {
    if (outbox.unsaved.length === 0) return;
    const module = await import('./tab-session.ts').catch(() => undefined);
    await module?.queueUnsaved(this.#internals, outbox);
  }

  lead(): void {
    this.isLeading = true;
    this.session?.lead();
    this.#channel?.postMessage({ is: 'leading' });
  }

  /** Called when another client has taken over. `halted` resolves once this client's last writes have ended. */
  resign(halted: Promise<void>): void {
    this.isLeading = false;
    this.hasResigned = true;
    this.leader?.close(true);
    const { outbox } = this.#internals.engine;
    void this.#load().then((session) => session?.resign(outbox, halted));
  }

  /** Returns the follower that must be promoted, if there is one. */
  beginTakeover(): Follower | undefined {
    this.hasResigned = false;
    return this.session?.beginTakeover();
  }

  /** If the code cannot be loaded, the tabs take over from each other. */
  #load(): Promise<TabSession | undefined> {
    const channel = this.#channel;
    if (channel === undefined) return Promise.resolve(undefined);
    return (this.#loading ??= import('./tab-session.ts').then(
      ({ TabSession }) => {
        if (channel !== this.#channel) return undefined;
        this.session = new TabSession(this.#internals, this, channel);
        if (this.isLeading) this.session.lead();
        return this.session;
      },
      () => (this.#loading = undefined),
    ));
  }
}
