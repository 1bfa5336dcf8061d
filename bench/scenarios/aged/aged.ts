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
  const workspaces = new Map<SizeName, Workspace>();
  try {
    const prepared: [SizeName, string, Dataset][] = [];
    for (const name of options.sizes) {
      const folder = join(parent, `aged-${name}-seed-${seed}-scale-${scale}`);
      const prepare = (): Promise<Dataset> =>
        prepareDataset(folder, scaleSize(SIZES[name], scale), seed);
      // An older server cannot open a newer server's data.
      const dataset = await (options.dataset ? withOtherSide(options, prepare) : prepare());
      process.stderr.write(`The ${name} workspace has ${dataset.messages} messages.\n`);
      prepared.push([name, folder, dataset]);
    }
    for (const [name, folder, dataset] of prepared) {
      const clients = new Clients(await startOnDataset(folder), new Meter());
      workspaces.set(name, Object.assign(clients, dataset, { startedMs: performance.now() }));
      await clients.signIn('login', dataset.serviceToken);
      await clients.meter.waitUntilIdle(2000);
    }
    return await measureRows(workspaces, options);
  } finally {
    if (options.profile !== undefined) await finishProfiles(options.profile);
    for (const { server } of workspaces.values()) await server.stop();
    if (options.dataset === undefined) rmSync(parent, { recursive: true, force: true });
  }
}

/** The workspaces take turns in each row, because a shared host changes its speed within minutes. */
async function measureRows(
  workspaces: ReadonlyMap<SizeName, Workspace>,
  { rows, profile }: AgedOptions,
): Promise<AgedReport> {
  const report: Partial<Record<SizeName, Record<string, Cost>>> = {};
  for (const [name, { importCost, meter }] of workspaces) {
    report[name] = rows === undefined ? { [IMPORT_ROW]: importCost } : {};
    meter.waitsForIdle = profile === undefined;
  }
  if (profile !== undefined) setRecording(profile, true);
  for (const row of selectRows(rows))
    for (const [name, workspace] of workspaces)
      try {
        const cost = await measureRow(workspace, row);
        report[name] = { ...report[name], [row.name]: cost };
        process.stderr.write(`  ${row.name} (${name}): ${JSON.stringify(cost)}\n`);
      } catch (error) {
        process.stderr.write(`  ${row.name} (${name}) FAILED: ${String(error)}\n`);
        process.exitCode = 1;
      }
  return report;
}

async function measureRow(w: Workspace, { run, isJob }: (typeof ROWS)[number]): Promise<Cost> {
  const cleanUp = (): Promise<void> => w.disconnect();
  await w.meter.waitUntilIdle(isJob ? 1000 : 100);
  return isJob
    ? w.meter.measureOnce(() => run(w)).finally(cleanUp)
    : w.meter.measureRepeatedly(() => run(w), cleanUp);
}
