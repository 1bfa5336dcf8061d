/**
 * Topics that other services can consume. Each group's position is stored under the group's name, and uncommitted
 * events are redelivered with the same IDs. Each topic has a source that provides its events.
 */
import { BUILT_IN } from '../../../core/rules/application.ts';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError, toParleyError, fieldError } from '../../../core/errors.ts';
import { CONSUMER_NAME_PATTERN } from '../../../core/rules/field-limits.ts';
import type {
  Audience,
  EventSource,
  GroupPosition,
  LostPeriod,
  ReadOptions,
  Renewal,
  ShardLoss,
  SourceEvent,
  SourcePage,
  StartPosition,
  StoredPosition,
  StreamPage,
  TopicEvent,
  TopicPage,
} from './contract.ts';
import { findLoss, formatPeriod, mergePeriods, parseGroupName } from './event-losses.ts';
import type { EventTables } from './event-tables.ts';
import type { GroupMembers } from './group-members.ts';
import type { MemberProgress } from './member-progress.ts';
import { readMemberStream } from './member-streams.ts';
import {
  decodePositions,
  encodePositions,
  inheritPosition,
  joinSeeks,
  splitPosition,
  unknownSplitError,
} from './topic-positions.ts';

interface TopicsDependencies {
  readonly tables: Pick<
    EventTables,
    | 'getPositions'
    | 'peekPositions'
    | 'save'
    | 'advance'
    | 'seek'
    | 'initPositions'
    | 'deleteGroup'
    | 'recordLosses'
  >;
  readonly sources: readonly EventSource[];
  readonly members: Pick<GroupMembers, 'getShards'>;
  /** Without it, a member keeps its share only by reading. */
  readonly progress?: MemberProgress;
  readonly select: (
    events: readonly SourceEvent[],
    audience: Audience,
  ) => Promise<readonly TopicEvent[]>;
  readonly clock: Clock;
}

export interface TopicReader {
  readonly audience: Audience;
  /** The name of the token's application, which is part of the name that operators use for a group. */
  readonly application?: string | undefined;
  /** Separates this reader's groups from other groups with the same names. */
  readonly namespace?: string;
  /** Can reject a group, given its stored name, before anything is stored for it. */
  readonly admit?: (name: string, member: string) => Promise<void>;
}

/** Sees the workspace and the built-in application. */
const DEFAULT_READER: TopicReader = {
  audience: (owner) => owner === 'workspace' || owner === BUILT_IN,
};

interface TrackedOptions extends ReadOptions {
  readonly stream: StreamPage | undefined;
}

/** A read in progress. */
interface ReadState {
  readonly topic: string;
  readonly at: Map<number, GroupPosition>;
  readonly events: TopicEvent[];
  readonly eventShards: number[];
  readonly committed: ReadonlyMap<number, StartPosition>;
  readonly losses: Map<number, ShardLoss>;
  readonly skipsExpired: boolean;
}

const WAIT_MS_MAX = 25_000;
/** A member's wait is capped so that it does not appear to be alive for long after it has disconnected. */
const MEMBER_WAIT_MS_MAX = 2_000;
/**
 * How long to keep scanning past entries that do not contain any events for the group, even if the reader did not ask
 * to wait.
 */
const SCAN_MS = 5_000;
/** Once a response reaches this size, the remaining shards are left for the next response. */
const EVENTS_ENOUGH = 1_000;
const BYTES_ENOUGH = 400_000;
/** gRPC clients accept 4 MiB by default, and the pages that are read together can exceed that. */
export const BYTES_MAX = 3_500_000;
/** Batches grow with the number of shards that did not fill the response, because the next ones are likely as quiet. */
const SHARDS_AT_ONCE = { min: 4, max: 128, shareOfRead: 1 / 4 } as const;
/** A prime, so every shard gets its turn. A read rarely starts among the shards that the previous read has emptied. */
const ROTATION_STEP = 2_654_435_761;
/**
 * If a read skips more than this many entries without finding any events, the group's position is saved automatically,
 * so that those entries are not scanned again.
 */
const SKIPPED_ENOUGH = 10_000;

export class Topics {
  readonly #deps: TopicsDependencies;
  /** Rotates which shard is read first, so that a busy shard does not starve the others. */
  #rotation = { next: 0 };
  #reader = DEFAULT_READER;

  constructor(deps: TopicsDependencies) {
    this.#deps = deps;
  }

  /** Returns the same topics with another reader's events and groups. */
  withReader(reader: TopicReader): Topics {
    const topics = new Topics(this.#deps);
    topics.#reader = reader;
    topics.#rotation = this.#rotation;
    return topics;
  }

  list(): readonly string[] {
    return this.#deps.sources.flatMap(({ topics }) => topics).toSorted();
  }

  /** Returns as soon as there are events, or returns an empty result after `waitMs` (at most 25 s, or 2 s for a member). */
  async read(
    topic: string,
    group: string,
    waitMs: number,
    options: ReadOptions = {},
  ): Promise<TopicPage> {
    const { progress } = this.#deps;
    const { after = '', member = '', progressTimeoutMs, isBlocked } = options;
    const name = await this.#admit(topic, group, member);
    const read = (stream?: StreamPage): Promise<TopicPage> =>
      this.#read(topic, name, waitMs, { ...options, stream });
    if (progress !== undefined && member !== '' && progressTimeoutMs !== undefined)
      return readMemberStream(progress, name, options, read);
    return isBlocked === true ? { events: [], position: after } : read();
  }

  async #read(
    topic: string,
    name: string,
    waitMs: number,
    options: TrackedOptions,
  ): Promise<TopicPage> {
    const { clock, tables } = this.#deps;
    const source = this.#getSource(topic);
    const beganMs = clock.monotonicMs();
    const waitMsMax = options.member ? MEMBER_WAIT_MS_MAX : WAIT_MS_MAX;
    const untilMs = beganMs + Math.min(Math.max(0, waitMs), waitMsMax);
    const { shards } = source;
    const { begun, committed, seeks } = await this.#loadPositions(name, topic, source, options);
    // A consumer that reads ahead must learn of a seek at once, because it is still handling its queued events.
    const isMoved =
      !!options.readAhead && !!options.after && splitPosition(options.after).seeks < seeks;
    const reading: ReadState = {
      ...{ topic, at: new Map(begun), events: [], eventShards: [] },
      ...{ committed, losses: new Map(), skipsExpired: options.skipsExpired === true },
    };
    for (let due = [...begun.keys()]; ;) {
      due = await this.#readShards(reading, due).catch((error: unknown) => {
        // The broker rejects a query for conversations that a split has just separated.
        if (source.shards === shards) throw error;
        return [];
      });
      // After a split, a parent's position must not advance until its child has taken over that position.
      if (source.shards !== shards)
        return this.#read(topic, name, untilMs - clock.monotonicMs(), options);
      if (reading.losses.size > 0) await this.#reportLosses(name, reading);
      if (reading.events.length > 0 || isMoved || options.signal?.aborted === true) break;
      const isLate = clock.monotonicMs() >= untilMs;
      if (due.length > 0 && (!isLate || clock.monotonicMs() < beganMs + SCAN_MS)) continue;
      if (isLate) break;
      const ends = await source.pollEnds();
      due = [...reading.at.values()]
        .filter(({ shard, position }) => (ends.get(shard) ?? 0) > position)
        .map(({ shard }) => shard);
    }
    const { events, eventShards, at } = reading;
    const positions = [...at.values()];
    const skipped = positions.reduce(
      (sum, { shard, position }) => sum + position - (begun.get(shard)?.position ?? 0),
      0,
    );
    if (events.length === 0 && !options.after && skipped > SKIPPED_ENOUGH)
      await tables.save(name, addSeeks(positions, seeks));
    const list = encodePositions(positions, { shards, initialShards: source.initialShards });
    const page = { events, position: joinSeeks(list, seeks) };
    if (options.readAhead === undefined) return page;
    const own = options.member ? [...begun.keys()] : [];
    return { ...page, assignment: { shardCount: shards, shards: own, seeks, eventShards } };
  }

  /** Marks everything up to the position as processed, except in the skipped shards. */
  async commit(
    topic: string,
    group: string,
    position: string,
    skippedShards: readonly number[] = [],
  ): Promise<void> {
    const source = this.#getSource(topic);
    const name = this.#toGroupKey(topic, group);
    const positions = decodePositions(position, source, new Set(skippedShards));
    await this.#reader.admit?.(name, '');
    const { seeks, stream } = splitPosition(position);
    await this.#deps.tables.save(name, addSeeks(positions, seeks));
    if (stream !== undefined) await this.#deps.progress?.recordCommit(name, stream);
  }

  /**
   * Moves a group, even while it reads, and accepts its loss. `retained` moves it only past expired events. The positions
   * that its consumers already hold no longer have any effect.
   */
  async seek(topic: string, group: string, to: 'earliest' | 'latest' | 'retained'): Promise<void> {
    const source = this.#getSource(topic);
    const find = async (at: GroupPosition): Promise<StartPosition> => {
      const start = await findStart(source, topic, at.shard, to === 'latest' ? '' : 'earliest');
      return to === 'retained' && isBehind(start, at) ? { ...start, position: at.position } : start;
    };
    const positions =
      to === 'retained'
        ? await this.getCommitted(topic, group)
        : Array.from({ length: source.shards }, (_, shard) => ({ shard, epoch: 0, position: 0 }));
    await this.#deps.tables.seek(
      this.#toGroupKey(topic, group),
      await Promise.all(positions.map(find)),
    );
  }

  /** Does not count as a read by the group. After a split, the new shards first take over their parents' positions. */
  async getCommitted(topic: string, group: string): Promise<readonly StoredPosition[]> {
    const { tables } = this.#deps;
    const [source, name] = [this.#getSource(topic), this.#toGroupKey(topic, group)];
    const stored = await tables.peekPositions(name);
    const known = indexByShard(stored);
    const inherited = Array.from({ length: source.shards }, (_, shard) => shard).flatMap((shard) =>
      known.has(shard) ? [] : (inheritPosition(shard, known, source) ?? []),
    );
    if (inherited.length === 0) return stored;
    await tables.initPositions(name, addSeeks(inherited, countSeeks(stored)));
    return tables.peekPositions(name);
  }

  /**
   * Commits ranges that have no events for the group, so that their expiry is not a loss. `shards` is the number of
   * positions that the group had before the ranges were read.
   */
  async skipEmpty(
    topic: string,
    group: string,
    {
      moves,
      shards,
    }: { moves: readonly { from: GroupPosition; to: GroupPosition }[]; shards: number },
  ): Promise<void> {
    // After a split, a parent's position must not advance until its child has taken over that position.
    if (moves.length > 0 && shards === this.#getSource(topic).shards)
      await this.#deps.tables.advance(this.#toGroupKey(topic, group), moves);
  }

  /** Reports events that expired in a server component's own queue. The group must have no positions. */
  async recordLoss(topic: string, group: string, period: LostPeriod): Promise<void> {
    const losses = [{ ...period, shard: 0, position: 0 }];
    await this.#deps.tables.recordLosses(this.#toGroupKey(topic, group), losses, true);
  }

  /** Lets a member that is still handling its events keep its share. A consumer that reads ahead also gets its assignment. */
  async renew(
    topic: string,
    group: string,
    member: string,
    readAhead?: ReadOptions['readAhead'],
  ): Promise<Renewal> {
    const { progress, members, tables } = this.#deps;
    if (readAhead === undefined && member === '')
      throw fieldError('member', 'member is required without readAhead');
    const name = await this.#admit(topic, group, member);
    if (member !== '') await progress?.renew(name, member);
    if (readAhead === undefined) return {};
    const source = this.#getSource(topic);
    const positions = await tables.getPositions(name);
    // Only a read creates a group, because it checks the limit on groups.
    const shards =
      member === '' || positions.length === 0
        ? []
        : await members.getShards(name, member, () => source.shards, { readAhead });
    const seeks = countSeeks(positions);
    return {
      assignment: { shardCount: source.shards, shards: [...shards], seeks, eventShards: [] },
    };
  }

  /** Returns this reader's events in the shard's next page. */
  async readShard(topic: string, at: GroupPosition): Promise<SourcePage> {
    const page = await this.#getSource(topic).read(topic, at);
    return { ...page, events: await this.#deps.select(page.events, this.#reader.audience) };
  }

  /** Returns the position after the newest event. */
  async getEnd(topic: string): Promise<string> {
    const source = this.#getSource(topic);
    const { shards, initialShards } = source;
    const ends = await Promise.all(
      Array.from({ length: shards }, (_, shard) => source.getEnd(shard)),
    );
    return encodePositions(ends, { shards, initialShards });
  }

  /** Removes a group that will not read the topic again. */
  async deleteGroup(topic: string, group: string): Promise<void> {
    await this.#deps.tables.deleteGroup(this.#toGroupKey(topic, group));
  }

  /** Records the losses for `doctor`, and fails the read unless it skips them. */
  async #reportLosses(name: string, { topic, losses, skipsExpired }: ReadState): Promise<void> {
    const found = [...losses.values()];
    losses.clear();
    await this.#deps.tables.recordLosses(name, found, skipsExpired);
    if (skipsExpired) return;
    const period = mergePeriods(found);
    const shown = `${this.#reader.application ?? 'default'}/${topic}/${parseGroupName(name).group}`;
    throw new ParleyError(
      'EVENTS_EXPIRED',
      `events ${formatPeriod(period)} expired before this group committed them: to accept the loss and continue, the operator must run "parley consumer seek ${shown} --to retained"`,
      { lostFromTimeMs: period.fromMs, lostUntilTimeMs: period.untilMs },
    );
  }

  /** Validates the names, and returns the group's stored name. */
  async #admit(topic: string, group: string, member: string): Promise<string> {
    this.#getSource(topic);
    const name = this.#toGroupKey(topic, group);
    if (member !== '') assertName(member, 'member');
    await this.#reader.admit?.(name, member);
    return name;
  }

  #toGroupKey(topic: string, group: string): string {
    assertName(group, 'group');
    const { namespace } = this.#reader;
    return namespace === undefined ? `${topic} ${group}` : `${topic} ${namespace}/${group}`;
  }

  #getSource(topic: string): EventSource {
    const source = this.#deps.sources.find(({ topics }) => topics.includes(topic));
    if (source !== undefined) return source;
    throw new ParleyError('TOPIC_UNKNOWN', `valid topics are ${this.list().join(', ')}`, { topic });
  }

  /** Returns the group's positions, initializing them if the group is new. */
  async #loadPositions(
    name: string,
    topic: string,
    source: EventSource,
    { after = '', from = '', member = '', stream, readAhead }: TrackedOptions,
  ): Promise<
    Pick<ReadState, 'committed'> & {
      readonly begun: ReadonlyMap<number, GroupPosition>;
      readonly seeks: number;
    }
  > {
    if (from !== '' && from !== 'earliest')
      throw fieldError('from', 'from must be earliest or omitted');
    const { tables, members, clock } = this.#deps;
    const kept = member !== '' && readAhead?.shardCount ? new Set(readAhead.shards) : undefined;
    // The member has dropped events of the other shards, and must receive them again if it regains a shard.
    const given = (after === '' ? [] : decodePositions(after, source)).filter(
      ({ shard }) => kept?.has(shard) ?? true,
    );
    const all = Array.from({ length: source.shards }, (_, shard) => shard);
    const own = new Set(
      member === ''
        ? all
        : await members.getShards(name, member, () => source.shards, { stream, readAhead }),
    );
    let stored = await tables.getPositions(name, after === '' ? undefined : clock.nowMs());
    let known = indexByShard(stored);
    if (known.size >= 2 * source.shards && source.initialShards !== undefined)
      throw unknownSplitError();
    const missing = all.filter((shard) => !known.has(shard));
    if (missing.length > 0) {
      const begun = await Promise.all(
        missing.map(
          async (shard) =>
            inheritPosition(shard, known, source) ?? findStart(source, topic, shard, from),
        ),
      );
      await tables.initPositions(name, addSeeks(begun, countSeeks(stored)));
      stored = await tables.getPositions(name);
      known = indexByShard(stored);
    }
    const seeks = countSeeks(stored);
    const isCurrent = splitPosition(after).seeks >= seeks;
    // Another member may have handled a shard while this member's stream was full.
    for (const position of isCurrent ? given : [])
      if (stream === undefined || !isBehind(position, known.get(position.shard)))
        known.set(position.shard, position);
    const begun = new Map([...known].filter(([shard]) => own.has(shard)));
    return { begun, committed: indexByShard(stored), seeks };
  }

  /** Reads these shards until there are enough events. Returns the shards that have more events. */
  async #readShards(
    { topic, at, events, eventShards, committed, losses, skipsExpired }: ReadState,
    due: readonly number[],
  ): Promise<number[]> {
    const count = Math.max(1, due.length);
    const first = ((this.#rotation.next++ % count) * ROTATION_STEP) % count;
    const shards = [...due.slice(first), ...due.slice(0, first)];
    const more: number[] = [];
    let bytes = 0;
    let failure: ParleyError | undefined;
    let answered = 0;
    while (shards.length > 0) {
      const isEnough = events.length >= EVENTS_ENOUGH || bytes >= BYTES_ENOUGH;
      // A read that will fail visits every shard, so that its error names the whole period.
      if (isEnough && (skipsExpired || losses.size === 0)) return [...more, ...shards];
      const { min, max, shareOfRead } = SHARDS_AT_ONCE;
      const width = Math.floor((due.length - shards.length) * shareOfRead);
      const some = shards.splice(0, Math.min(max, Math.max(min, width)));
      const pages = await Promise.allSettled(
        some.map((shard) =>
          this.readShard(topic, at.get(shard) ?? { shard, epoch: 0, position: 0 }),
        ),
      );
      for (const page of pages) {
        if (page.status === 'rejected') {
          failure = toParleyError(page.reason);
          continue;
        }
        answered++;
        const { next, hasMore } = page.value;
        const loss = findLoss(page.value, committed.get(next.shard));
        if (loss !== undefined) losses.set(next.shard, loss);
        bytes += estimateBytes(page.value);
        const fits = events.length === 0 || bytes <= BYTES_MAX;
        if (hasMore || !fits) more.push(next.shard);
        if (!fits) continue;
        at.set(next.shard, next);
        for (const event of page.value.events) {
          events.push(event);
          eventShards.push(next.shard);
        }
      }
    }
    // Only fail if every shard failed, so that one shard without a leader does not block the others.
    if (answered === 0 && failure !== undefined) throw failure;
    return more;
  }
}

function estimateBytes({ events }: SourcePage): number {
  let bytes = 0;
  for (const { data } of events) {
    bytes += 120;
    for (const name in data) bytes += 6 + name.length + Buffer.byteLength(data[name] ?? '');
  }
  return bytes;
}

async function findStart(
  source: EventSource,
  topic: string,
  shard: number,
  from: string,
): Promise<StartPosition> {
  const end = await source.getEnd(shard);
  return from === 'earliest'
    ? { ...(await source.getStart(topic, shard)), replayEnd: end.position }
    : end;
}

function countSeeks(positions: readonly StoredPosition[]): number {
  return positions.reduce((most, { seeks }) => Math.max(most, seeks), 0);
}

function addSeeks(positions: readonly GroupPosition[], seeks: number): StoredPosition[] {
  return positions.map((position) => ({ ...position, seeks }));
}

function isBehind({ epoch, position }: GroupPosition, other: GroupPosition | undefined): boolean {
  return epoch === other?.epoch && position < other.position;
}

function indexByShard(positions: readonly StartPosition[]): Map<number, StartPosition> {
  return new Map(positions.map((one) => [one.shard, one]));
}

function assertName(given: string, field: string): void {
  if (!CONSUMER_NAME_PATTERN.test(given))
    throw fieldError(field, `${field} must have 1 to 50 characters from a-z 0-9 . _ -`);
}
