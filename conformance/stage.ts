/** The fixtures for a test case: users on the transport under test, and the server as its operator configured it. */
import type { Carrier, Json } from './carriers/carrier.ts';
import { ask, type HttpReply, type HttpRequest } from './carriers/http-json.ts';
import { Needs, NotOffered, NotOnCarrier } from './not-judged.ts';
import type { Account, People } from './people.ts';
import { Speaker } from './speaker.ts';

export interface Server {
  readonly url: string;
  /** The response to `GET /v1/meta`. */
  readonly meta: Json;
  readonly people: People;
  readonly carriers: readonly Carrier[];
  /** The same transports, connected to another node. */
  readonly elsewhere: readonly Carrier[];
}

export class Stage {
  readonly carrier: Carrier;
  readonly server: Server;
  readonly #borrowed: Account[] = [];
  readonly #speakers: Speaker[] = [];

  constructor(server: Server, carrier: Carrier) {
    this.server = server;
    this.carrier = carrier;
  }

  /** Returns existing users. They may already have history with each other, so use a new group. */
  async people(count: number): Promise<Speaker[]> {
    const accounts = await this.server.people.borrow(count);
    this.#borrowed.push(...accounts);
    return accounts.map((account) => this.on(this.carrier, account));
  }

  /** Returns new users, for cases that test first messages or modify accounts. */
  async strangers(count: number): Promise<Speaker[]> {
    if (this.server.people.areNamed)
      throw new Needs('new accounts instead of those from --account');
    const accounts = await this.server.people.fresh(count);
    return accounts.map((account) => this.on(this.carrier, account));
  }

  /** Returns another device of the same user. */
  async device({ account }: Speaker, carrier: Carrier = this.carrier): Promise<Speaker> {
    return this.on(carrier, await this.server.people.device(account));
  }

  on(carrier: Carrier, account: Account): Speaker {
    const speaker = new Speaker(account, carrier);
    this.#speakers.push(speaker);
    return speaker;
  }

  /** Call this first in cases that need a live connection. */
  needsLive(): void {
    if (this.carrier.open === undefined)
      throw new NotOnCarrier('this transport has no live connection');
  }

  /** Whether `features` in GET /v1/meta lists the feature. */
  offers(feature: string): boolean {
    const { features } = this.server.meta;
    return Array.isArray(features) && features.includes(feature);
  }

  /** Call this first in cases that need features that an operator can disable. */
  needsFeatures(...features: readonly string[]): void {
    const lacking = features.find((feature) => !this.offers(feature));
    if (lacking !== undefined) throw new NotOffered(lacking);
  }

  /** Call this first in HTTP-only cases. */
  needsHttp(what: string): void {
    if (this.carrier.name !== 'REST') throw new NotOnCarrier(what);
  }

  /** Returns this transport, connected to another node. */
  elsewhere(): Carrier {
    const there = this.server.elsewhere.find(({ name }) => name === this.carrier.name);
    if (there === undefined) throw new Needs('a second node in the cluster');
    return there;
  }

  http(request: HttpRequest): Promise<HttpReply> {
    return ask(this.server.url, request);
  }

  end(): void {
    for (const speaker of this.#speakers) speaker.leave();
    this.server.people.giveBack(this.#borrowed);
  }
}
