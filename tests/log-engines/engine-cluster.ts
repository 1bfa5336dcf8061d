/** Runs three real nodes that store their logs in an external engine, with users sending messages while faults are injected. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkHistory } from '../checker/chat-checker.ts';
import { startLoad, NEMESIS_ENV, createRandom } from '../system/crashes/nemesis-run.ts';

const EVERY_MS = 30;
/** The number of acknowledged sends to wait for before each fault and after the last one. */
const COMMITS_BETWEEN = 100;
const WAIT_MS_MAX = 120_000;

export class EngineCluster {
  /** Snapshots are stored in media storage, which all nodes share. */
  readonly #mediaDir = mkdtempSync(join(tmpdir(), 'parley-engine-media-'));
  #cluster: ClusterProcess | undefined;
  #loads = 0;

  get cluster(): ClusterProcess {
    assert.ok(this.#cluster);
    return this.#cluster;
  }

  async start(logUrl: string, more: Readonly<Record<string, string>> = {}): Promise<void> {
    const settings = { PARLEY_LOG_URL: logUrl, PARLEY_MEDIA_DIR: this.#mediaDir };
    this.#cluster = await ClusterProcess.start({ ...NEMESIS_ENV, ...settings, ...more });
  }

  /**
   * Each fault is passed a `goesOn` callback, which waits for more acknowledgements. The chat checker validates the
   * whole run.
   */
  async assertSurvives(
    faults: readonly ((goesOn: () => Promise<unknown>) => Promise<void>)[],
  ): Promise<void> {
    const options = {
      server: this.cluster,
      random: createRandom(deriveSeed(1)),
      everyMs: EVERY_MS,
    };
    const load = await startLoad(options, `load${this.#loads++}x`);
    const count = (what: string): number => load.events.filter(({ is }) => is === what).length;
    const goesOn = (): Promise<boolean> => {
      const wanted = count('committed') + COMMITS_BETWEEN;
      return waitFor(() => count('committed') >= wanted, 'acknowledgements', {
        timeoutMs: WAIT_MS_MAX,
      });
    };
    let unanswered: number;
    try {
      for (const fault of faults) {
        await goesOn();
        await fault(goesOn);
      }
      await goesOn();
    } finally {
      unanswered = await load.stop();
    }
    const finals = await load.readAll();
    const { violations, counts } = checkHistory({
      events: load.events,
      finals,
      mayLosePushes: true,
    });
    assert.deepEqual([violations, load.broken, unanswered], [[], [], 0]);
    const sentAt = new Map<string, number>();
    let longestMs = 0;
    for (const event of load.events)
      if (event.is === 'invoked') sentAt.set(event.op, event.at);
      else if (event.is === 'committed')
        longestMs = Math.max(longestMs, event.at - (sentAt.get(event.op) ?? event.at));
    process.stdout.write(
      `    ${counts.committed} messages over ${faults.length} faults, the longest wait ${Math.round(longestMs)} ms\n`,
    );
  }

  async remove(): Promise<void> {
    await this.#cluster?.remove();
    rmSync(this.#mediaDir, { recursive: true, force: true });
  }
}
