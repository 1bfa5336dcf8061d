/** Records the stores outside a data directory that its server has used, because a missing store cannot identify itself. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomic } from '../../../platform/system/atomic-write.ts';

const FILE = 'stores.json';

interface UsedStores {
  readonly database?: 'embedded' | 'external';
  /** The file store's location. */
  readonly files?: string;
  /** The IDs of the migrations after which the server returned to the source database. */
  readonly abandonedCopies?: readonly string[];
  /** True if the server verified that its switch to an external database left no accounts behind. */
  readonly isSwitchVerified?: boolean;
}

/** A missing or damaged record counts as empty, and the next start rewrites it. */
export function readUsedStores(dataDir: string): UsedStores {
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    return { ...(JSON.parse(readFileSync(join(dataDir, FILE), 'utf8')) as UsedStores) };
  } catch {
    return {};
  }
}

export function recordUsedStores(dataDir: string, changes: UsedStores): void {
  const before = readUsedStores(dataDir);
  const text = JSON.stringify({ ...before, ...changes });
  if (text !== JSON.stringify(before)) writeFileAtomic(join(dataDir, FILE), `${text}\n`);
}
