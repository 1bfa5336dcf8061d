/** Stand-ins for the stores that a restore changes. They read from the real stores, and never write to them. */
import { createHash } from 'node:crypto';
import { EMPTY } from '../../../../core/bytes.ts';
import type { SegmentTable } from '../../../../storage-engine/contract.ts';
import type { Database } from '../../../../platform/database/database.ts';
import { NO_TIMEOUT, runTransaction } from '../../../../platform/database/migrate.ts';
import { readAnyRow } from '../../../../platform/database/optional-tables.ts';
import {
  dumpAccounts,
  loadRows,
  readDump,
  replaceTables,
} from '../../../accounts/identity/users/accounts-dump.ts';
import { readDatabaseOwner, writeDatabaseOwner } from '../../inventory/ownership.ts';
import { DURABLE_TABLES } from '../../inventory/tables.ts';
import type { FileStore } from '../../../media/ports.ts';
import {
  CREATE_UNDONE_ERASURES,
  UNDONE_ERASURES,
} from '../../../accounts/identity/erasure/undone-erasures.ts';
import { HashIndex } from '../store/hash-index.ts';
import { createDurableTables } from '../create/stored-accounts.ts';
import { forwardFileStore } from './forward-file-store.ts';

const BUFFERED_LINES_MAX = 200;

/** Copies a snapshot of the rows that a restore reads. A transaction that is rolled back would block the servers instead. */
export async function copyDatabase({
  from,
  to,
}: {
  readonly from: Database;
  readonly to: Database;
}): Promise<void> {
  const owner = await readDatabaseOwner(from);
  if (owner !== undefined) await writeDatabaseOwner(to, owner);
  await createDurableTables(to);
  const lines = new TransformStream<string, string>({}, {}, { highWaterMark: BUFFERED_LINES_MAX });
  const writer = lines.writable.getWriter();
  try {
    await runTransaction(
      to,
      (session) =>
        Promise.all([
          replaceTables(session, DURABLE_TABLES, readDump(DURABLE_TABLES, lines.readable)),
          dumpAccounts(from, DURABLE_TABLES, (line) => writer.write(line)).then(
            () => writer.close(),
            (error: unknown) => writer.abort(error),
          ),
        ]),
      { silenceMsMax: NO_TIMEOUT },
    );
  } finally {
    // Ends the dump if the load failed before it read a line.
    await lines.readable.cancel().catch(() => undefined);
  }
  if (!(await readAnyRow(from, UNDONE_ERASURES))) return;
  const undone = await from.shortSession((session) =>
    session.run(`select row_to_json(t)::text as line from ${UNDONE_ERASURES} t`),
  );
  const rows = undone.map(({ line }) => String(line));
  await to.session(async (session) => {
    await session.run(CREATE_UNDONE_ERASURES);
    await loadRows(session, [{ table: UNDONE_ERASURES, rows }], (table) => table);
  });
}

export function discardFileWrites(store: FileStore): FileStore {
  const discard = (): Promise<void> => Promise.resolve();
  return forwardFileStore(store, {
    ...{ put: discard, finish: discard, remove: discard, writeMarker: discard },
    pieces: { ...store.pieces, put: discard, remove: discard, removeOrphans: discard },
    setLinksEnabled: discard,
    begin: () => Promise.resolve(''),
    createPartLink: () => Promise.reject(new Error('a dry run accepts no uploads')),
  });
}

/** A discarded record reads as empty, so that the restore does not count it as missing. */
export function discardHistoryWrites(table: SegmentTable): SegmentTable {
  const written = new HashIndex();
  const hash = (id: Uint8Array): string => createHash('sha256').update(id).digest('hex');
  const put = async (id: Uint8Array): Promise<void> => written.set(hash(id), 0);
  return {
    ...{ put, putCopy: put },
    get: async (id) => (written.has(hash(id)) ? EMPTY : table.get(id)),
    hasSegments: () => table.hasSegments(),
    close: () => table.close(),
  };
}
