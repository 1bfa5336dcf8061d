/**
 * Tracks presence across all gateways. Twice per second, the gateway sends one combined report and query to each store
 * that leads the shard of a local or watched user (`broker/service/presence-board.ts`). Lost reports are resent. A
 * store running an older version does not track presence, so its users appear offline.
 *
 * Last-seen times come from the accounts service. Invisible users are looked up there just like offline users, so the
 * two cannot be distinguished by the response or its timing.
 */
import { hex } from '../../core/bytes.ts';
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { slotOf } from '../../core/ids.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type { PresenceAnswer, PresenceReport } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import { joinIds } from '../api/changes.ts';
import { queryNamed } from '../methods.ts';
import type { IdentityPort, SharedPresence } from '../ports.ts';
import type { Stores } from '../stores.ts';
import { PeopleHere } from './people-here.ts';
import { statusTold, WatchedPeople, type PresentPerson, type Watcher } from './watched-people.ts';

interface PresenceOptions {
  readonly stores: Pick<Stores, 'query' | 'leaderOfShard'>;
  readonly identity: Pick<IdentityPort, 'presences'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly shardCount: number;
  /** Identifies this gateway. */
  readonly server: string;
  readonly sharedPresence?: SharedPresence | undefined;
  /** If false, presence is not reported to anyone and the stores are not queried. */
  readonly isOn: boolean;
}

interface Question {
  readonly key: Uint8Array;
  readonly reports: Uint8Array[];
  readonly users: Uint8Array[];
}

const ROUND_MS = 500;
/** The maximum number of reports per request. The same limit applies to queried users. */
const TOGETHER_MAX = 5_000;
const LOOKED_UP_MAX = 500;
const LOOK_UP_AGAIN_MS = 5_000;
/** The read timeout, after which partial results are returned. */
const READ_MS = 5_000;
const NOBODY = new Uint8Array(16);
const { number, input, output } = queryNamed('Link.Presence');

export class Presence {
  readonly #options: PresenceOptions;
  readonly #shardOf: (user: Uint8Array) => number;
  readonly #here: PeopleHere;
  readonly #watched: WatchedPeople;
  /** For each shard, the store that received the most recent report and query. */
  readonly #leaders: number[];
  /** For each store, the position up to which its changes are known. */
  readonly #through: number[] = [];
  readonly #asked = new Set<number>();
  readonly #lookUps = new Map<string, Uint8Array>();
  #isLookingUp = false;
  #round: Timer | undefined;
  #isSoon = false;

  constructor(options: PresenceOptions) {
    this.#options = options;
    this.#shardOf = (user) => slotOf(user) % options.shardCount;
    this.#here = new PeopleHere(options.clock, this.#shardOf);
    this.#watched = new WatchedPeople(options.clock, this.#shardOf);
    this.#leaders = Array.from({ length: options.shardCount }, () => -1);
  }

  start(): void {
    if (this.#options.isOn) this.#round ??= this.#options.timers.every(ROUND_MS, () => this.#ask());
  }

  stop(): void {
    this.#round?.cancel();
    this.#round = undefined;
  }

  /** Called when there is a new Link to the store, which may have restarted. */
  connected(store: number): void {
    this.#through[store] = 0;
    this.#beginAnew((shard) => this.#leaders[shard] === store);
  }

  arrived(user: Uint8Array): void {
    if (this.#options.isOn && this.#here.arrived(user)) this.#lookUp([user]);
  }

  /** Called when a connection ends. Its last frame was `silentMs` ago. */
  left(user: Uint8Array, silentMs: number, isForGood: boolean): void {
    this.#here.left(user, silentMs, isForGood);
  }

  /** Called when the user changes their status or its visibility. */
  changed(user: Uint8Array): void {
    if (!this.#options.isOn) return;
    this.#here.expect(user);
    this.#lookUp([user]);
  }

  /** Called when this user's profile changes on any node. */
  renamed(user: Uint8Array, updateTimeMs: number): void {
    this.#watched.renamed(user, updateTimeMs);
    this.#watched.tell();
  }

  /**
   * Replaces the watcher's list of users. The watcher receives the state of newly added users (all users if `isAnew` is
   * set), followed by changes.
   */
  watch(watcher: Watcher, users: readonly Uint8Array[], isAnew = false): void {
    this.#lookUp(this.#watched.watch(watcher, users, isAnew));
    if (users.length > 0) this.#soon();
  }

  /** Reads the current presence of these users. */
  read(users: readonly Uint8Array[], done: (people: readonly PresentPerson[]) => void): void {
    const known = new Map<string, PresentPerson>();
    const end = (): void => {
      late.cancel();
      this.#watched.watch(watcher, [], false);
      done([...known.values()]);
    };
    const watcher: Watcher = {
      presence: (people) => {
        for (const one of people) known.set(one.userId, one);
        if (known.size >= wanted) end();
      },
    };
    const late = this.#options.timers.after(READ_MS, end);
    const wanted = new Set(users.map(hex)).size;
    if (wanted === 0) end();
    else this.watch(watcher, users);
  }

  #soon(): void {
    if (this.#isSoon) return;
    this.#isSoon = true;
    this.#options.timers.soon(() => {
      this.#isSoon = false;
      if (this.#round !== undefined) this.#ask();
    });
  }

  #ask(): void {
    this.#followLeaders();
    const questions = new Map<number, Question>();
    const of = (key: Uint8Array, shard: number): Question | undefined => {
      const store = this.#leaders[shard] ?? -1;
      if (store < 0 || this.#asked.has(store)) return undefined;
      let question = questions.get(store);
      if (question === undefined)
        questions.set(store, (question = { key, reports: [], users: [] }));
      return question;
    };
    this.#here.eachDue((user, shard) => {
      const question = of(user, shard);
      if (question !== undefined && question.reports.length < TOGETHER_MAX)
        question.reports.push(user);
    });
    this.#watched.each((user, shard, isDue) => {
      const question = of(user, shard);
      if (isDue && question !== undefined && question.users.length < TOGETHER_MAX)
        question.users.push(user);
    });
    for (const [store, question] of questions) this.#askStore(store, question);
    this.#watched.tell();
  }

  #followLeaders(): void {
    const moved = new Set<number>();
    for (const [shard, before] of this.#leaders.entries()) {
      const now = this.#options.stores.leaderOfShard(shard);
      if (now === before) continue;
      this.#leaders[shard] = now;
      moved.add(shard);
    }
    if (moved.size > 0) this.#beginAnew((shard) => moved.has(shard));
  }

  #beginAnew(isMeant: (shard: number) => boolean): void {
    this.#here.moved(isMeant);
    this.#watched.moved(isMeant);
  }

  #askStore(store: number, { key, reports: due, users }: Question): void {
    const reports = due.map((user) => this.#here.report(user));
    this.#asked.add(store);
    this.#watched.asked(users, true);
    const { server, stores, clock, sharedPresence } = this.#options;
    if (reports.length > 0) sharedPresence?.tell(server, reports, clock.nowMs());
    const since = this.#through[store] ?? 0;
    const question = input.encode({ server, reports, users: joinIds(users), since });
    const head = { number, key, user: NOBODY, device: NOBODY, isPart: true };
    stores.query(head, question, (outcome) => {
      this.#asked.delete(store);
      if (outcome instanceof ParleyError) return this.#failed(outcome, reports, users);
      this.#here.reported(reports, true);
      // The cast is safe because the codec is the one for this query's response type.
      this.#answered(
        store,
        users,
        output.decodeAnswer(outcome.bytes) as unknown as Plain<PresenceAnswer>,
      );
      this.#watched.tell();
    });
  }

  #failed(
    { reason }: ParleyError,
    reports: readonly Fields<PresenceReport>[],
    users: readonly Uint8Array[],
  ): void {
    if (reason !== 'PROTOCOL_UNSUPPORTED') {
      this.#here.reported(reports, false);
      this.#watched.asked(users, false);
      return;
    }
    // The leader runs an older version. Reports and queries start over with the next leader.
    this.#here.reported(reports, true);
    this.#absent(users);
  }

  #answered(store: number, users: readonly Uint8Array[], answer: Plain<PresenceAnswer>): void {
    const { states, through, anew } = answer;
    this.#through[store] = through;
    if (anew) return this.#beginAnew((shard) => this.#leaders[shard] === store);
    // After a store transfers a shard, it stops receiving heartbeats for the shard's users and considers them offline a
    // minute later.
    const isLed = (user: Uint8Array): boolean => this.#leaders[this.#shardOf(user)] === store;
    const absent = new Map(users.filter(isLed).map((user) => [hex(user), user]));
    for (const state of states) {
      if (!isLed(state.user)) continue;
      absent.delete(hex(state.user));
      if (state.status !== 'offline') this.#here.learn(state.user, state.status, state.version);
      if (this.#watched.state(state.user, state)) this.#lookUp([state.user]);
    }
    this.#absent([...absent.values()]);
  }

  #absent(users: readonly Uint8Array[]): void {
    this.#lookUp(users.filter((user) => this.#watched.state(user, undefined)));
  }

  // ---- account lookups

  #lookUp(users: readonly Uint8Array[]): void {
    for (const user of users) this.#lookUps.set(hex(user), user);
    if (this.#isLookingUp || this.#lookUps.size === 0) return;
    this.#isLookingUp = true;
    this.#options.timers.soon(() => void this.#lookUpNow());
  }

  /** Runs one lookup at a time. Users added in the meantime are batched into the next lookup. */
  async #lookUpNow(): Promise<void> {
    const users = [...this.#lookUps.values()].slice(0, LOOKED_UP_MAX);
    for (const user of users) this.#lookUps.delete(hex(user));
    const { identity, timers } = this.#options;
    const found = await identity.presences(users).catch(() => undefined);
    if (found === undefined) {
      for (const user of users) this.#lookUps.set(hex(user), user);
      timers.after(LOOK_UP_AGAIN_MS, () => void this.#lookUpNow());
      return;
    }
    for (const { user, status, version, lastSeenTimeMs, friendsOnly } of found) {
      this.#here.learn(user, statusTold(status, friendsOnly), version);
      this.#watched.lastSeen(user, lastSeenTimeMs, friendsOnly);
    }
    this.#watched.tell();
    this.#soon();
    this.#isLookingUp = false;
    this.#lookUp([]);
  }
}
