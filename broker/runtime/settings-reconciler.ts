/**
 * Propagates this node's configuration to the shard settings, which are log entries. The values in the log apply
 * regardless of which node is the leader, so settings do not flap between nodes with different configurations. The
 * values change only when an operator changes a node's configuration. When that node next starts, the first shard
 * adopts the new values, and the leaders of the other shards then copy them. A node without a replica of the first
 * shard copies them from the cluster map.
 */
import { sameBytes } from '../../core/bytes.ts';
import type { Timer, Timers } from '../../core/clock.ts';
import { decodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { StateStore } from '../../storage-engine/contract.ts';
import { shardKey } from '../../storage-engine/keys.ts';
import type { ClusterMap } from '../placement/cluster-map.ts';
import {
  isConfigured,
  encodeSettingsCommand,
  getSettingsUpdate,
  type ConfiguredSettings,
  type ShardSettings,
} from '../placement/shard-settings.ts';
import type { SimpleResponder } from './commands/pending-responses.ts';
import { SHARD_PART, encodeConfigured } from './flush/shard-meta.ts';
import type { LocalShards } from './shard/local-shards.ts';
import type { ShardUnit } from './shard/shard-unit.ts';

interface SettingsReconcilerOptions {
  readonly replica: ReplicaId;
  readonly units: readonly ShardUnit[];
  readonly local: LocalShards;
  /** The configured settings. An operator may change them while the store is running. */
  readonly settings: ShardSettings;
  readonly state: StateStore;
  readonly timers: Timers;
  readonly log: Logger;
  readonly getMap: () => ClusterMap | undefined;
  /** Returns the feature level that all the given replicas are known to support. */
  readonly getFeatureLevel: (replicas: readonly ReplicaId[]) => number;
  /** Submits the command to the shard's leader. */
  readonly submit: (
    leader: ReplicaId,
    shard: number,
    command: Uint8Array,
    answered: (isDone: boolean) => void,
  ) => void;
}

const STEP_MS = 1000;
/** By this step, a follower will have applied everything that was committed before it started. */
const COMPARED_AT_STEP = 10;
/** The marker applies to the whole store but is stored under the first shard's key. */
const MARK_KEY: Uint8Array = shardKey(0, SHARD_PART.configured);

export class SettingsReconciler {
  readonly #options: SettingsReconcilerOptions;
  /** True if the configuration has changed and the first shard has not adopted it yet. */
  #isChanged = false;
  #isRecorded = false;
  /** The configuration as of the last check. */
  #lastSeen: ShardSettings;
  #steps = 0;
  #timer: Timer | undefined;

  constructor(options: SettingsReconcilerOptions) {
    this.#options = options;
    this.#lastSeen = { ...options.settings };
  }

  /**
   * If `isAlone` is set and no marker is stored, this node's configuration takes effect. This matches how a single node
   * behaved before markers were introduced.
   */
  async start(isAlone: boolean): Promise<void> {
    const { settings: wanted, state, timers } = this.#options;
    const marked = await state.get(MARK_KEY);
    this.#isRecorded = marked !== undefined && sameBytes(marked, encodeConfigured(wanted));
    this.#isChanged = marked === undefined ? isAlone : !this.#isRecorded;
    this.#timer = timers.every(STEP_MS, () => this.#reconcile());
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /**
   * Called when this node is the shard's leader. Initializes the settings of a new shard, or brings those of an
   * existing shard up to date.
   */
  onLeadership(shard: number): void {
    const unit = this.#options.units[shard];
    if (unit === undefined) return;
    const { settings: wanted, log } = this.#options;
    const { settings } = unit.machine;
    const applied = settings.epoch === 0 ? undefined : settings;
    const { voters, outgoing, learners } = unit.log.status.configuration;
    const known = this.#options.getFeatureLevel([...voters, ...outgoing, ...learners]);
    // All nodes of a new cluster run the same version. An existing shard rises only to the level that all of its replicas advertise.
    const featureLevel = applied === undefined ? wanted.featureLevel : known;
    const next = getSettingsUpdate({ ...this.#target, featureLevel }, applied);
    if (next === undefined) return;
    unit.shard.propose(encodeSettingsCommand(shard, next), {
      onCommit: () => undefined,
      refused: (_, { reason }) => log.info('the settings were rejected', { shard, reason }),
    });
  }

  /**
   * Handles a configuration change reported by any node. The leader adopts the configured values and leaves the other
   * settings unchanged.
   */
  handleChange(shard: number, command: Uint8Array, from: SimpleResponder, request: number): void {
    const unit = this.#options.units[shard];
    const wanted = decodeCommand(command);
    if (
      unit?.shard.isServing !== true ||
      wanted.kind !== COMMAND_KIND.shardSettings ||
      !sameBytes(wanted.clusterId, this.#options.settings.clusterId)
    )
      return from.refused(request);
    const { settings } = unit.machine;
    const { featureLevel } = settings;
    const next = getSettingsUpdate({ ...wanted, featureLevel }, settings);
    if (next === undefined) from.onCommit(request);
    else unit.shard.propose(encodeSettingsCommand(shard, next), withRequestId(from, request));
  }

  /** Records which configuration was adopted. Only called when nothing else is writing to the state store. */
  async recordAdopted(): Promise<void> {
    if (this.#isRecorded || this.#isChanged) return;
    const { state, settings: wanted } = this.#options;
    const batch = state.newBatch();
    batch.put(MARK_KEY, encodeConfigured(wanted));
    await batch.write({ sync: true });
    this.#isRecorded = true;
  }

  /** The target settings for all shards: the first shard's settings, unless this node has a pending configuration change. */
  get #target(): ShardSettings {
    const { settings: wanted } = this.#options;
    const adopted = this.#isChanged ? undefined : this.#adopted;
    const { channelMembersMax } = adopted ?? wanted;
    return { ...wanted, ...adopted, channelMembersMax, clusterId: wanted.clusterId };
  }

  /** The first shard's settings, or undefined if this node does not know them yet. */
  get #adopted(): ConfiguredSettings | undefined {
    const { units, getMap } = this.#options;
    const [first] = units;
    const local = first?.machine.settings.epoch === 0 ? undefined : first?.machine.settings;
    return first?.shard.isStopped === false ? local : (getMap()?.settings ?? local);
  }

  #reconcile(): void {
    const { units, local, settings: wanted, replica, submit } = this.#options;
    const [first] = units;
    if (first === undefined) return;
    if (!isConfigured(wanted, this.#lastSeen)) {
      this.#lastSeen = { ...wanted };
      this.#isChanged = true;
      this.#isRecorded = false;
    }
    const settings = this.#adopted;
    const isSame = settings !== undefined && isConfigured(wanted, settings);
    // A follower may be missing recent commits, so it relies on the leader's response instead.
    if (isSame && first.shard.isServing) this.#isChanged = false;
    for (const { shard } of local.units) if (shard.isServing) this.onLeadership(shard.shard);
    const { leader } = first.log;
    if (this.#isChanged && leader !== 0 && leader !== replica)
      submit(leader, 0, encodeSettingsCommand(0, wanted), (isDone) => {
        if (isDone) this.#isChanged = false;
      });
    // A shard that is still waiting for its state has no settings yet.
    const differs = settings !== undefined && !isSame && !this.#isChanged;
    if (++this.#steps === COMPARED_AT_STEP && differs) this.#warnMismatch(settings);
  }

  #warnMismatch({ membersMax, editWindowMs }: ConfiguredSettings): void {
    this.#options.log.warn(
      'the cluster settings differ from this configuration and stay in effect until a configuration changes',
      { groupMembersMax: membersMax, editWindowMs },
    );
  }
}

/** The shard's own proposals do not carry a request number, so this wrapper supplies one. */
function withRequestId(from: SimpleResponder, request: number): SimpleResponder {
  return { onCommit: () => from.onCommit(request), refused: () => from.refused(request) };
}
