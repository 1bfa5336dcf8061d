/** Recognizes an installation's database by its keys. The database may be empty, or from any released version. */
import { readAnyRow, selectIfExists } from '../../../platform/database/optional-tables.ts';
import type { Row, Database } from '../../../platform/database/database.ts';
import { readBytes } from '../../../platform/database/rows.ts';

/** Returns a key that the installation's key file wraps, or undefined if no server has started on the database. */
export async function readAnyWrappedKey(database: Database): Promise<Uint8Array | undefined> {
  const key =
    (await readAnyRow(database, 'identity_keys')) ?? (await readAnyRow(database, 'sealing_keys'));
  return key && readBytes(key, 'wrapped');
}

/** Returns true if one database is a copy of the other. A server must have started on both. */
export async function haveSameOrigin(first: Database, second: Database): Promise<boolean> {
  const [ours = [], theirs = []] = await Promise.all(
    [first, second].map((database) =>
      database.shortSession((session) =>
        session.run("select public_key from identity_keys where public_key <> ''"),
      ),
    ),
  );
  return ours.some((key) => theirs.some((other) => other['public_key'] === key['public_key']));
}

/** Checks whether a backup comes from the same installation as a database. */
export class OriginComparison {
  readonly table = 'identity_keys';
  readonly #keys: readonly Row[];
  #isSame = false;

  private constructor(keys: readonly Row[]) {
    this.#keys = keys;
  }

  static async open(database: Database): Promise<OriginComparison> {
    return new OriginComparison(await selectIfExists(database, 'identity_keys', 'public_key'));
  }

  /** Adds a key of the backup. */
  add({ public_key: key }: Row): void {
    this.#isSame ||= Boolean(key) && this.#keys.some((own) => own['public_key'] === key);
  }

  get isSame(): boolean {
    return this.#isSame;
  }
}
