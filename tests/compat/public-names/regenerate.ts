/** `npm run public-names` rewrites the snapshot with the names that exist and that the user docs show. */
import { filterDocumented } from './documented.ts';
import { collectNames, readSnapshot, writeSnapshot } from './snapshot.ts';

const existing = await collectNames();
const deleted = readSnapshot().filter((line) => !existing.has(line));
const documented = filterDocumented([...existing]);
writeSnapshot(documented);
process.stdout.write(
  `Wrote ${documented.length} names to tests/compat/public-names/snapshot.txt.\n`,
);
if (deleted.length > 0)
  process.stdout.write(
    `These names no longer exist. Add an upgrade step to the changelog for each:\n  ${deleted.join('\n  ')}\n`,
  );
