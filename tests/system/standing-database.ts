/** The database as a node uses it that may stand still in the middle of a transaction, with its locks taken. */
import { Database, type DatabaseSession } from '../../services/identity/adapters/database.ts';

export class StandingDatabase extends Database {
  #beforeCommit = (): Promise<void> => Promise.resolve();

  /** Resolves when the next transaction stands before its commit, with what lets it go on. */
  standStill(): Promise<() => void> {
    return new Promise((stands) => {
      this.#beforeCommit = () => new Promise((goOn) => stands(goOn));
    });
  }

  override session<T>(
    work: (session: DatabaseSession) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    return super.session(
      (session) =>
        work({
          run: async (text, values) => {
            if (text === 'commit') await this.#beforeCommit();
            return session.run(text, values);
          },
        }),
      signal,
    );
  }
}
