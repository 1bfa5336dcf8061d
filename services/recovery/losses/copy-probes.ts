/** Writes and reads the random values by which nodes verify that they share one database and one file store. */
import type { Database } from '../../../platform/database/database.ts';
import type { FileRef, FileStore } from '../../media/ports.ts';
import { writeWholeFile } from '../../media/write-file.ts';

/** A node that uses the store responds to this value without reading the store. */
export const PING_VALUE = '00000000-0000-0000-0000-000000000000';

/** Each value is a UUID. */
export interface CopyProbe {
  write(value: string): Promise<unknown>;
  has(value: string): Promise<boolean>;
  remove?(value: string): Promise<void>;
}

export function createDatabaseProbe(database: Pick<Database, 'query'>, node: number): CopyProbe {
  const write = `insert into write_counters (node, probe) values ($1, $2) on conflict (node) do update set probe = $2`;
  const read = 'select from write_counters where probe = $1';
  return {
    write: (value) => database.query({ name: 'copy_probe_write', text: write }, [node, value]),
    has: async (value) =>
      value !== PING_VALUE &&
      (await database.query({ name: 'copy_probe_read', text: read, isRead: true }, [value]))
        .length > 0,
  };
}

/** The value is the object's name, because an NFS client may cache the contents under a name that it has read before. */
export function createFileProbe(files: FileStore): CopyProbe {
  return {
    write: (value) => writeWholeFile(files, toFile(value).key, [new Uint8Array(1)]),
    has: async (value) => value !== PING_VALUE && files.has(toFile(value)),
    remove: (value) => files.remove(toFile(value)),
  };
}

function toFile(value: string): FileRef {
  return { key: `doctor-${value}`, uploadId: '', sizeBytes: 1 };
}
