/** A node's runtime settings: where they come from, and which components are notified when they change. */
import { invariant } from '../../core/invariant.ts';
import type { Logger } from '../../core/observe.ts';
import type { AuditLog } from '../../services/audit/contract.ts';
import type { SetValue } from '../../services/identity/adapters/pg-settings.ts';
import type { Accounts } from '../accounts/accounts.ts';
import type { Cluster } from '../storage/cluster.ts';
import { connectionSlice, offeredFeatures } from '../config/config-slices.ts';
import { hasRole, type Config, type ConfigOrigins } from '../config/config.ts';
import { REAL_TIMERS } from '../../services/system/real-time.ts';
import type { GatewayCalls } from '../threads/gateway-thread.ts';
import type { StoreCalls } from '../threads/store-thread.ts';
import { LiveSettings } from './live-settings.ts';
import { SettingsWatch } from './settings-watch.ts';
import { noteStart } from './started-with.ts';

interface NodeSettingsParts {
  readonly config: Config;
  readonly origins: ConfigOrigins;
  readonly log: Logger;
  readonly audit: AuditLog;
  /** Returns undefined while accounts are unavailable, and on nodes without accounts. */
  readonly accounts: () => Pick<Accounts, 'audit' | 'settings'> | undefined;
  /** Fetches the settings from another node. */
  readonly elsewhere: () => Promise<readonly SetValue[] | undefined>;
  readonly cluster: () => Cluster | undefined;
  readonly secret: () => Uint8Array | undefined;
  readonly gateway: () => Pick<GatewayCalls, 'configure'> | undefined;
  readonly store: () => Pick<StoreCalls, 'configure'> | undefined;
  readonly workers: () => { follow(): Promise<void> } | undefined;
}

export class NodeSettings {
  readonly live: LiveSettings;
  readonly #parts: NodeSettingsParts;
  readonly #watch: SettingsWatch;
  #isStartNoted = false;

  constructor(parts: NodeSettingsParts) {
    const { config, log } = parts;
    this.#parts = parts;
    this.live = new LiveSettings(parts);
    this.#watch = new SettingsWatch({
      live: this.live,
      dataDir: config.dataDir,
      read: () => this.#read(),
      apply: () => this.#apply(),
      timers: REAL_TIMERS,
      log,
    });
  }

  /** Restores the settings from this node's last run. Call this before creating the node's components. */
  restore(): void {
    this.#watch.restore();
  }

  /** Resolves once the node has the current settings, if they can be fetched. */
  async start(): Promise<void> {
    this.#watch.start();
    await this.#watch.look();
  }

  look(): Promise<void> {
    return this.#watch.look();
  }

  stop(): Promise<void> {
    return this.#watch.stop();
  }

  async #read(): Promise<readonly SetValue[] | undefined> {
    const { config, accounts, elsewhere, secret, audit } = this.#parts;
    if (!hasRole(config, 'gateway') && !hasRole(config, 'worker')) return elsewhere();
    const opened = accounts();
    if (opened === undefined) return undefined;
    const key = secret();
    if (!this.#isStartNoted && key !== undefined) {
      await noteStart({ config, entries: opened.audit, audit, secret: key });
      this.#isStartNoted = true;
    }
    return opened.settings.read();
  }

  async #apply(): Promise<void> {
    const { gateway, store, workers } = this.#parts;
    const { config } = this.live;
    const { requestRate, rateLimits } = connectionSlice(config);
    const { historyMs, undeliveredMs, groupMembersMax: membersMax, editWindowMs } = config;
    const cluster = this.#parts.cluster();
    invariant(cluster !== undefined, 'settings.cluster-opened');
    await Promise.all([
      gateway()?.configure({
        features: offeredFeatures(config, cluster),
        limits: { requestRate, rateLimits },
      }),
      store()?.configure({
        limits: { historyMs, undeliveredMs },
        settings: { membersMax, editWindowMs },
      }),
      workers()?.follow(),
    ]);
  }
}
