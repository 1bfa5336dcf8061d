/** Reads the audit log for a restore, which never merges it. */
import type { Database } from '../../../platform/database/database.ts';
import { readText } from '../../../platform/database/rows.ts';

/** Returns the SQL condition that an action was recorded for a target after a time. The arguments are SQL expressions. */
export function buildEntryCheck(aboutKey: string, act: string, afterAt: string): string {
  return `exists (select from audit_log where about_key = ${aboutKey} and act = ${act} and acted_at > ${afterAt})`;
}

/** Checks whether each audit log has the other's last entry. Entry IDs increase, and only the oldest entries expire. */
export class AuditComparison {
  readonly table = 'audit_log';
  readonly #database: Database;
  readonly #lastInDatabase: string;
  #lastInBackup = '';
  /** The backup's last entry up to `#lastInDatabase`. */
  #nearest = '';

  private constructor(database: Database, lastInDatabase: string) {
    this.#database = database;
    this.#lastInDatabase = lastInDatabase;
  }

  static async open(database: Database): Promise<AuditComparison> {
    return new AuditComparison(database, await findAuditEntry(database, 'f'.repeat(32)));
  }

  /** Adds an entry of the backup. */
  add(row: Readonly<Record<string, string | null>>): void {
    const id = row['entry_id'] ?? '';
    if (id > this.#lastInBackup) this.#lastInBackup = id;
    if (id > this.#nearest && id <= this.#lastInDatabase) this.#nearest = id;
  }

  get isMissingFromBackup(): boolean {
    return !['', this.#lastInDatabase].includes(this.#nearest);
  }

  async isMissingFromDatabase(): Promise<boolean> {
    const last = this.#lastInBackup;
    return last !== '' && !['', last].includes(await findAuditEntry(this.#database, last));
  }
}

/** Returns the highest entry ID up to `id`, or '' if there is none. */
function findAuditEntry(database: Database, id: string): Promise<string> {
  return database.session(async (session) => {
    if ((await session.run("select where to_regclass('audit_log') is null")).length > 0) return '';
    const [row] = await session.run(
      'select entry_id from audit_log where entry_id <= $1 order by entry_id desc limit 1',
      [id],
    );
    return row === undefined ? '' : readText(row, 'entry_id');
  });
}
