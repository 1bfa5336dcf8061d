/** `aged`: the cost of each feature in a three-year-old workspace, and in one with ten times the users and conversations. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withOtherSide, type AgainstOptions } from '../../compare/against.ts';
import { finishProfiles, setRecording } from '../../load/profiles.ts';
import type { Report } from '../../options.ts';
import type { Workspace } from './actions.ts';
import { Clients } from './clients.ts';
import { prepareDataset, startOnDataset, type Dataset } from './dataset.ts';
import { scaleSize, SIZES, type SizeName } from './history.ts';
import { Meter, type Cost } from './meter.ts';
import { ROWS } from './rows.ts';

export interface AgedOptions extends AgainstOptions {
  readonly seed: number;
  /** A percentage of the workspaces' sizes. */
  readonly scale: number;
  readonly sizes: readonly SizeName[];
  readonly rows?: readonly string[];
  readonly dataset?: string;
  readonly profile?: string;
}

/** The costs by workspace and row. A row that failed is missing. */
export type AgedReport = Partial<Record<SizeName, Readonly<Record<string, Cost>>>>;

const IMPORT_ROW = 'CLI: import, when the dataset was created';

/** Returns the rows whose names contain any of the texts. */
export function selectRows(texts: readonly string[] = ['']): typeof ROWS {
  return ROWS.filter(({ name }) =>
    texts.some((text) => name.toLowerCase().includes(text.toLowerCase())),
  );
}

export async function runAged(options: AgedOptions): Promise<Report> {
  const { seed, scale } = options;
  const parent = options.dataset ?? mkdtempSync(join(tmpdir(), 'parley-bench-aged-'));
  const report: AgedReport = {};
  try {
    for (const name of options.sizes) {
      const folder = join(parent, `aged-${name}-seed-${seed}-scale-${scale}`);
      const prepare = (): Promise<Dataset> =>
        prepareDataset(folder, scaleSize(SIZES[name], scale), seed);
      // An older server cannot open a newer server's data.
      const dataset = await (options.dataset ? withOtherSide(options, prepare) : prepare());
      process.stderr.write(`The ${name} workspace has ${dataset.messages} messages.\n`);
      report[name] = {
        ...(options.rows === undefined && { [IMPORT_ROW]: dataset.importCost }),
        ...(await measureWorkspace(folder, dataset, options)),
      };
    }
    return report;
  } finally {
    if (options.dataset === undefined) rmSync(parent, { recursive: true, force: true });
  }
}

async function measureWorkspace(
  folder: string,
  dataset: Dataset,
  { rows, profile }: AgedOptions,
): Promise<Record<string, Cost>> {
  const server = await startOnDataset(folder);
  const clients = new Clients(server, new Meter());
  const workspace = Object.assign(clients, dataset, { startedMs: performance.now() });
  const costs: Record<string, Cost> = {};
  try {
    await workspace.signIn('login', dataset.serviceToken);
    await workspace.meter.waitUntilIdle(2000);
    workspace.meter.waitsForIdle = profile === undefined;
    if (profile !== undefined) setRecording(profile, true);
    for (const row of selectRows(rows))
      try {
        costs[row.name] = await measureRow(workspace, row);
        process.stderr.write(`  ${row.name}: ${JSON.stringify(costs[row.name])}\n`);
      } catch (error) {
        process.stderr.write(`  ${row.name} FAILED: ${String(error)}\n`);
        process.exitCode = 1;
      }
    return costs;
  } finally {
    if (profile !== undefined) await finishProfiles(profile);
    await server.stop();
  }
}

async function measureRow(w: Workspace, { run, isJob }: (typeof ROWS)[number]): Promise<Cost> {
  const cleanUp = (): Promise<void> => w.disconnect();
  await w.meter.waitUntilIdle(isJob ? 1000 : 100);
  return isJob
    ? w.meter.measureOnce(() => run(w)).finally(cleanUp)
    : w.meter.measureRepeatedly(() => run(w), cleanUp);
}
