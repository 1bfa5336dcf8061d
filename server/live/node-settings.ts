/** Connects a node's runtime settings to their source and to the components that must be notified when they change. */
import { invariant } from '../../core/invariant.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { AuditLog } from '../../services/accounts/audit/contract.ts';
import type { StoredSetting } from '../../platform/config/pg-settings.ts';
import type { Accounts } from '../accounts/accounts.ts';
import type { Cluster } from '../../platform/data-directory/cluster.ts';
import { getEnabledFeatures } from '../../platform/config/config-slices.ts';
import { hasRole, type Config, type ConfigOrigins } from '../../platform/config/config.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import type { GatewayCalls } from '../threads/gateway-thread.ts';
import type { StoreCalls } from '../threads/store-host.ts';
import { LiveSettings } from '../../admin/live-settings.ts';
import { SettingsWatcher } from './settings-watcher.ts';
import { auditStartup } from './startup-audit.ts';
import type { WorkProbe } from '../../platform/database/work-probe.ts';
import { getLiveStoreOptions, pickLive } from '../threads/live-options.ts';

interface NodeSettingsOptions {
  readonly config: Config;
  readonly origins: ConfigOrigins;
  readonly log: Logger;
  readonly audit: AuditLog;
  /** Returns undefined while the accounts database is unavailable, and on nodes that do not use it. */
  readonly accounts: () => Pick<Accounts, 'audit' | 'settings'> | undefined;
  /** Fetches the settings from another node. */
  readonly fetchRemote: () => Promise<readonly StoredSetting[] | undefined>;
  readonly cluster: () => Cluster | undefined;
  readonly secret: () => Uint8Array | undefined;
  readonly gateway: () => Pick<GatewayCalls, 'configure'> | undefined;
  readonly store: () => Pick<StoreCalls, 'configure'> | undefined;
  readonly workers: () => { follow(): Promise<void> } | undefined;
}

export class NodeSettings {
  readonly live: LiveSettings;
  readonly #options: NodeSettingsOptions;
  readonly #watcher: SettingsWatcher;
  #isStartAudited = false;

  constructor(options: NodeSettingsOptions) {
    const { config, log } = options;
    this.#options = options;
    this.live = new LiveSettings(options);
    this.#watcher = new SettingsWatcher({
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
    this.#watcher.restore();
  }

  /** Resolves once the node has fetched the current settings, or has failed to fetch them. */
  async start(probe: WorkProbe): Promise<void> {
    this.#watcher.start(this.#usesDatabase ? probe : undefined);
    await this.#watcher.poll();
    this.live.warnAboutOverrides();
  }

  reload(): Promise<void> {
    return this.#watcher.poll();
  }

  stop(): Promise<void> {
    return this.#watcher.stop();
  }

  get #usesDatabase(): boolean {
    const { config } = this.#options;
    return hasRole(config, 'gateway') || hasRole(config, 'worker');
  }

  async #read(): Promise<readonly StoredSetting[] | undefined> {
    const { config, accounts, fetchRemote, secret, audit } = this.#options;
    if (!this.#usesDatabase) return fetchRemote();
    const opened = accounts();
    if (opened === undefined) return undefined;
    const key = secret();
    if (!this.#isStartAudited && key !== undefined) {
      await auditStartup({ config, entries: opened.audit, audit, secret: key });
      this.#isStartAudited = true;
    }
    // A database that rejects writes must not keep the settings from loading. The next poll tries again.
    await this.live.dropEarlierDefault(opened.settings, REAL_CLOCK.nowMs()).catch(() => undefined);
    return opened.settings.read();
  }

  async #apply(): Promise<void> {
    const { gateway, store, workers } = this.#options;
    const { config } = this.live;
    const cluster = this.#options.cluster();
    invariant(cluster !== undefined, 'settings.cluster-opened');
    await Promise.all([
      gateway()?.configure({
        features: getEnabledFeatures(config, cluster),
        limits: pickLive(config, 'gateway'),
      }),
      store()?.configure(getLiveStoreOptions(config)),
      workers()?.follow(),
    ]);
  }
}
