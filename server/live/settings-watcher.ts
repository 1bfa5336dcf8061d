/**
 * Keeps a node's live settings in sync with the cluster. It reads changes from the accounts database, or polls another
 * node if this node does not have access to that database. The last known values are stored in the data directory, so
 * startup does not depend on either source.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Timer, Timers } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { StoredSetting } from '../../platform/config/pg-settings.ts';
import { writeFileAtomic } from '../../platform/system/atomic-write.ts';
import { getVersion, type LiveSettings } from '../../admin/live-settings.ts';
import type { WorkProbe } from '../../platform/database/work-probe.ts';
import { LAST_SETTING_CHANGE } from '../../platform/config/pg-settings.ts';

interface SettingsWatcherOptions {
  readonly live: LiveSettings;
  readonly dataDir: string;
  /** Returns undefined if neither source is currently available. */
  readonly read: () => Promise<readonly StoredSetting[] | undefined>;
  /** Notifies the node's components that keep their own copies of values. */
  readonly apply: () => Promise<void>;
  readonly timers: Timers;
  readonly log: Logger;
}

const FILE = 'settings.json';
const POLL_MS = 2_000;
/** Polling continues after a change, because a concurrent change with an earlier timestamp may commit later. */
const POLLS_PER_CHANGE = 60;

export class SettingsWatcher {
  readonly #options: SettingsWatcherOptions;
  #timer: Timer | undefined;
  #latestMs = NaN;
  #pollsLeft = 1;
  #polling: Promise<void> | undefined;
  /**
   * The values that have been applied to the node's components. If two changes are made concurrently, the one that
   * arrives later may have the earlier timestamp.
   */
  #applied: readonly StoredSetting[];
  #saved: readonly StoredSetting[];

  constructor(options: SettingsWatcherOptions) {
    this.#options = options;
    this.#applied = options.live.set;
    this.#saved = options.live.set;
  }

  /** Call this before creating the node's components. */
  restore(): void {
    const { live, dataDir } = this.#options;
    try {
      // The cast is safe because this class writes the file itself.
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion
      const file = JSON.parse(readFileSync(join(dataDir, FILE), 'utf8')) as {
        readonly set: readonly StoredSetting[];
      };
      live.apply(file.set);
    } catch {
      // The file does not exist or was lost. The first poll recreates it.
    }
    this.#applied = live.set;
    this.#saved = live.set;
  }

  /** Pass the probe if the settings are read from the accounts database. */
  start(probe?: WorkProbe): void {
    const poll = (): void => {
      if (this.#polling === undefined) void this.poll();
    };
    this.#timer ??=
      probe?.whenTime(LAST_SETTING_CHANGE, (timeMs) => this.#needsPoll(timeMs))(poll) ??
      this.#options.timers.every(POLL_MS, poll);
  }

  #needsPoll(latestMs: number): boolean {
    if (!Object.is(latestMs, this.#latestMs)) this.#pollsLeft = POLLS_PER_CHANGE;
    this.#latestMs = latestMs;
    return this.#pollsLeft > 0 || this.#saved !== this.#options.live.set;
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    await this.#polling;
  }

  /** Resolves once the node has applied the current settings. Never rejects. */
  async poll(): Promise<void> {
    await this.#polling;
    this.#polling ??= this.#pollOnce().finally(() => {
      this.#polling = undefined;
    });
    return this.#polling;
  }

  async #pollOnce(): Promise<void> {
    const { live, read, apply, dataDir, log } = this.#options;
    try {
      const set = await read();
      // Another node may have older settings than this one.
      if (set !== undefined && getVersion(set) >= live.version) live.apply(set);
      if (set !== undefined) this.#pollsLeft--;
      const { set: now } = live;
      if (now !== this.#applied) {
        await apply();
        this.#applied = now;
        log.info('settings were changed', { set: formatSettings(now) });
      }
      if (now === this.#saved) return;
      writeFileAtomic(join(dataDir, FILE), `${JSON.stringify({ version: 1, set: now })}\n`);
      this.#saved = now;
    } catch (thrown) {
      const { reason, message, retryAfterMs } = toParleyError(thrown);
      // The accounts service already logs when its database is unavailable.
      if (reason !== 'BACKEND_UNAVAILABLE' || retryAfterMs === undefined)
        log.warn('could not load settings; keeping the previous values', {
          reason,
          cause: message,
        });
    }
  }
}

function formatSettings(set: readonly StoredSetting[]): string {
  return set
    .flatMap(({ name, value }) => (value === undefined ? [] : [`${name}=${value}`]))
    .join(' ');
}
