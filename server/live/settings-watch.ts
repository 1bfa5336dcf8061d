/**
 * Keeps a node's live settings in sync with the cluster. Every few seconds it polls the accounts database, or another
 * node if this node has no accounts database. The last known values are stored in the data directory, so startup does
 * not depend on either source.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Timer, Timers } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/observe.ts';
import type { SetValue } from '../../services/identity/adapters/pg-settings.ts';
import { writeWhole } from '../../services/system/whole-file.ts';
import { versionOf, type LiveSettings } from './live-settings.ts';

interface SettingsWatchParts {
  readonly live: LiveSettings;
  readonly dataDir: string;
  /** Returns undefined if no source is currently available. */
  readonly read: () => Promise<readonly SetValue[] | undefined>;
  /** Notifies the node's components that keep their own copies of values. */
  readonly apply: () => Promise<void>;
  readonly timers: Timers;
  readonly log: Logger;
}

const FILE = 'settings.json';
const LOOK_MS = 2_000;

export class SettingsWatch {
  readonly #parts: SettingsWatchParts;
  #timer: Timer | undefined;
  #looking: Promise<void> | undefined;
  /**
   * The values applied to the node's components. When two changes are concurrent, the one that arrives later may have
   * the earlier timestamp.
   */
  #applied: readonly SetValue[];
  #kept: readonly SetValue[];

  constructor(parts: SettingsWatchParts) {
    this.#parts = parts;
    this.#applied = parts.live.set;
    this.#kept = parts.live.set;
  }

  /** Call this before creating the node's components. */
  restore(): void {
    const { live, dataDir } = this.#parts;
    try {
      // The file is written by the code below.
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion
      const file = JSON.parse(readFileSync(join(dataDir, FILE), 'utf8')) as {
        readonly set: readonly SetValue[];
      };
      live.take(file.set);
    } catch {
      // The file does not exist or was lost. The first poll recreates it.
    }
    this.#applied = live.set;
    this.#kept = live.set;
  }

  start(): void {
    this.#timer ??= this.#parts.timers.every(LOOK_MS, () => void this.look());
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    await this.#looking;
  }

  /** Resolves once the node has applied the current settings. Never rejects. */
  async look(): Promise<void> {
    await this.#looking;
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined;
    });
    return this.#looking;
  }

  async #look(): Promise<void> {
    const { live, read, apply, dataDir, log } = this.#parts;
    try {
      const set = await read();
      // Another node may have older settings than this one.
      if (set !== undefined && versionOf(set) >= live.version) live.take(set);
      const { set: now } = live;
      if (now !== this.#applied) {
        await apply();
        this.#applied = now;
        log.info('settings were changed', { set: told(now) });
      }
      if (now === this.#kept) return;
      writeWhole(join(dataDir, FILE), `${JSON.stringify({ version: 1, set: now })}\n`);
      this.#kept = now;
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

function told(set: readonly SetValue[]): string {
  return set
    .flatMap(({ name, value }) => (value === undefined ? [] : [`${name}=${value}`]))
    .join(' ');
}
