/** A database wrapper that lets a test stall a node in the middle of a transaction, while it is still holding its locks. */
import { Database, type DatabaseSession } from '../../../platform/database/database.ts';

export class StallingDatabase extends Database {
  #beforeCommit = (): Promise<void> => Promise.resolve();

  /** Pauses the next transaction just before it commits. Resolves at that point with a function that resumes it. */
  stallBeforeCommit(): Promise<() => void> {
    return new Promise((onStalled) => {
      this.#beforeCommit = () => new Promise((goOn) => onStalled(goOn));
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
