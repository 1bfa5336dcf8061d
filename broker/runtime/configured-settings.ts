/**
 * Brings this node's configuration into the settings of shards, which are entries of their logs. The log's
 * values stand, whichever node leads: nodes with different configurations do not take turns. They change when
 * an operator changes the configuration of a node. Its next start has the first shard take the new values
 * over, and the leaders of the other shards follow that one.
 */
import { sameBytes } from '../../core/bytes.ts';
import type { Timer, Timers } from '../../core/clock.ts';
import { decodeCommand } from '../../core/command-codec.ts';
import { COMMAND_KIND } from '../../core/command.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import type { StateStore } from '../../storage-engine/contract.ts';
import { shardKey } from '../../storage-engine/keys.ts';
import {
  isConfigured,
  settingsCommand,
  settingsToPropose,
  type ShardSettings,
} from '../placement/shard-settings.ts';
import type { PlainAnswerer } from './commands/answers.ts';
import { SHARD_PART, encodeConfigured } from './flush/shard-meta.ts';
import type { ShardUnit } from './shard/shard-unit.ts';

interface ConfiguredSettingsParts {
  readonly replica: ReplicaId;
  readonly units: readonly ShardUnit[];
  /** As configured. An operator may change them while the store runs. */
  readonly settings: ShardSettings;
  readonly state: StateStore;
  readonly timers: Timers;
  readonly log: Logger;
  /** The feature level that all these replicas are known to know. */
  readonly levelOf: (replicas: readonly ReplicaId[]) => number;
  /** Has the leader of the shard take the command. */
  readonly submit: (
    leader: ReplicaId,
    shard: number,
    command: Uint8Array,
    answered: (isDone: boolean) => void,
  ) => void;
}

const STEP_MS = 1000;
/** After so many steps a follower has applied what was settled before the start. */
const COMPARED_AT_STEP = 10;
/** The store's own mark lies with the first shard. */
const MARK_KEY: Uint8Array = shardKey(0, SHARD_PART.configured);

export class ConfiguredSettings {
  readonly #parts: ConfiguredSettingsParts;
  /** The configuration was changed, and the first shard has yet to take it over. */
  #isChanged = false;
  #isMarked = false;
  /** The configuration as it was looked at last. */
  #seen: ShardSettings;
  #steps = 0;
  #timer: Timer | undefined;

  constructor(parts: ConfiguredSettingsParts) {
    this.#parts = parts;
    this.#seen = { ...parts.settings };
  }

  /** `isAlone`: without a mark the configuration of a single node counts, as it did before there were marks. */
  async start(isAlone: boolean): Promise<void> {
    const { settings: wanted, state, timers } = this.#parts;
    const marked = await state.get(MARK_KEY);
    this.#isMarked = marked !== undefined && sameBytes(marked, encodeConfigured(wanted));
    this.#isChanged = marked === undefined ? isAlone : !this.#isMarked;
    this.#timer = timers.every(STEP_MS, () => this.#step());
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** The shard is led here: a new one gets its settings, and others those that hold by now. */
  leading(shard: number): void {
    const unit = this.#parts.units[shard];
    if (unit === undefined) return;
    const { settings: wanted, log } = this.#parts;
    const { settings } = unit.machine;
    const applied = settings.epoch === 0 ? undefined : settings;
    const { voters, outgoing, learners } = unit.log.status.configuration;
    const known = this.#parts.levelOf([...voters, ...outgoing, ...learners]);
    // A new cluster begins with nodes of one version. In one that exists some may be older.
    const featureLevel = applied === undefined ? wanted.featureLevel : known;
    const next = settingsToPropose({ ...this.#standing, featureLevel }, applied);
    if (next === undefined) return;
    unit.shard.propose(settingsCommand(shard, next), {
      committed: () => undefined,
      refused: (_, { reason }) => log.info('settings were refused', { shard, reason }),
    });
  }

  /** A node's configuration was changed: the leader takes over what it says, and keeps the rest. */
  take(shard: number, command: Uint8Array, from: PlainAnswerer, request: number): void {
    const unit = this.#parts.units[shard];
    const wanted = decodeCommand(command);
    if (
      unit?.shard.isServing !== true ||
      wanted.kind !== COMMAND_KIND.shardSettings ||
      !sameBytes(wanted.clusterId, this.#parts.settings.clusterId)
    )
      return from.refused(request);
    const { settings } = unit.machine;
    const { featureLevel } = settings;
    const next = settingsToPropose({ ...wanted, featureLevel }, settings);
    if (next === undefined) from.committed(request);
    else unit.shard.propose(settingsCommand(shard, next), answeredAs(from, request));
  }

  /** Remembers which configuration was taken over. Called while the state store has no other writer. */
  async mark(): Promise<void> {
    if (this.#isMarked || this.#isChanged) return;
    const { state, settings: wanted } = this.#parts;
    const batch = state.newBatch();
    batch.put(MARK_KEY, encodeConfigured(wanted));
    await batch.write({ sync: true });
    this.#isMarked = true;
  }

  /** What all shards are to have: the first one's settings, unless this configuration is a change of them. */
  get #standing(): ShardSettings {
    const { units, settings: wanted } = this.#parts;
    const first = units[0]?.machine.settings;
    return this.#isChanged || first === undefined || first.epoch === 0
      ? wanted
      : { ...first, clusterId: wanted.clusterId };
  }

  #step(): void {
    const { units, settings: wanted, replica, submit } = this.#parts;
    const [first] = units;
    if (first === undefined) return;
    if (!isConfigured(wanted, this.#seen)) {
      this.#seen = { ...wanted };
      this.#isChanged = true;
      this.#isMarked = false;
    }
    const { settings } = first.machine;
    const isSame = settings.epoch !== 0 && isConfigured(wanted, settings);
    // A follower may lack what was settled since: there the leader's answer counts.
    if (isSame && first.shard.isServing) this.#isChanged = false;
    for (const { shard } of units) if (shard.isServing) this.leading(shard.shard);
    const { leader } = first.log;
    if (this.#isChanged && leader !== 0 && leader !== replica)
      submit(leader, 0, settingsCommand(0, wanted), (isDone) => {
        if (isDone) this.#isChanged = false;
      });
    // A shard that waits for its state has no settings yet.
    const differs = settings.epoch !== 0 && !isSame && !this.#isChanged;
    if (++this.#steps === COMPARED_AT_STEP && differs) this.#differs(settings);
  }

  #differs({ membersMax, editWindowMs }: ShardSettings): void {
    this.#parts.log.warn(
      'the cluster has other settings than this configuration; they stand until a configuration is changed',
      { groupMembersMax: membersMax, editWindowMs },
    );
  }
}

/** The shard knows its own proposals by no number. */
function answeredAs(from: PlainAnswerer, request: number): PlainAnswerer {
  return { committed: () => from.committed(request), refused: () => from.refused(request) };
}
