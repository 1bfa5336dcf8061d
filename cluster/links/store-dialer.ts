/**
 * Dials the stores of other nodes from a gateway thread or the main thread, so that their slabs do not pass through the
 * local store's thread. The nodes thread chooses the routes by watching its own Links, and publishes them on a port.
 * This end posts the number of each node whose Link fails, because the nodes thread's own Link may be quiet.
 */
import { isDeepStrictEqual } from 'node:util';
import { receiveMessageOnPort, type MessagePort } from 'node:worker_threads';
import { invariant } from '../../core/invariant.ts';
import type { Link } from '../../core/wire/link.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { LinkDialer } from './link-dialer.ts';
import { DIRECT, routeChangedError, type Route } from './link-router.ts';
import { LinkTicker } from './link-ticker.ts';
import type { NatsAccess } from './nats/nats-access.ts';
import { NatsBus } from './nats/nats-bus.ts';
import { dialTlsLink, type Greeting } from './tls-link.ts';

/** Everything that a thread needs to dial as this node. Each message on the port replaces the previous one. */
export interface DialSettings {
  readonly node: number;
  readonly addresses: ReadonlyMap<number, string>;
  readonly certificates: PemBundle;
  /** Lacks only the lane. */
  readonly greeting: Greeting;
  /** The relay of each node that is not reached directly. */
  readonly relays: ReadonlyMap<number, number>;
  readonly distantPeers: ReadonlySet<number>;
  readonly nats?: NatsAccess | undefined;
}

export class StoreDialer {
  readonly #dialer: LinkDialer;
  readonly #open = new Map<Link, Route>();
  readonly #port: MessagePort;
  readonly #bus: NatsBus | undefined;
  #settings: DialSettings;

  /** The other end of `port` must already have been passed to `NodeLinks.shareDialSettings`. */
  constructor(port: MessagePort) {
    const first: { message: DialSettings } | undefined = receiveMessageOnPort(port);
    invariant(first !== undefined, 'store-dialer.settings-shared');
    this.#port = port;
    this.#settings = first.message;
    this.#dialer = new LinkDialer(this.#settings.certificates, (node) =>
      this.#settings.addresses.get(node),
    );
    const { nats, certificates } = this.#settings;
    // The nodes thread has its own connection, and logs when NATS is unavailable.
    this.#bus = nats && new NatsBus(nats, certificates, NOOP_LOGGER);
    port.once('close', () => this.#bus?.stop());
    port.on('message', (settings: DialSettings) => this.#update(settings)).unref();
  }

  /** Returns undefined for this node's own store. Throws if the node's address is not known yet. */
  dial(to: number, isBackground?: () => boolean): Link | undefined {
    if (to === this.#settings.node) return undefined;
    this.#dialer.assertKnown(to);
    const route = { to, via: this.#getVia(to) };
    const socket = this.#dialer.connect(route);
    const isQuiet = (): boolean => route.via === DIRECT && this.#settings.distantPeers.has(to);
    const nats = this.#bus && { bus: this.#bus, peer: to };
    const greeting = { ...this.#settings.greeting, lane: 'gateway', ...(nats && { nats: 'on' }) };
    const link = dialTlsLink(socket, greeting, { isQuiet, isBackground, nats });
    socket.once('error', () => this.#port.postMessage(to));
    this.#open.set(link, route);
    socket.once('close', () => this.#open.delete(link));
    return link;
  }

  #getVia(to: number): number {
    return this.#settings.relays.get(to) ?? DIRECT;
  }

  #update(settings: DialSettings): void {
    if (!isDeepStrictEqual(settings.certificates, this.#settings.certificates))
      this.#dialer.renew(settings.certificates, [...this.#open.keys()]);
    this.#settings = settings;
    LinkTicker.get(REAL_TIMERS).wakeAll();
    if (this.#bus !== undefined) this.#bus.certificates = settings.certificates;
    for (const [link, { to, via }] of this.#open)
      if (via !== this.#getVia(to)) link.close(routeChangedError());
  }
}
