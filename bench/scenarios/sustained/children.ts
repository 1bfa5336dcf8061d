/** Child processes that must last for a whole run. */
import type { ChildProcess } from 'node:child_process';
import { Deferred } from './deferred.ts';

export class Children {
  readonly #name: string;
  readonly #running = new Map<ChildProcess, Promise<void>>();
  readonly #failure = new Deferred<never>();
  #added = 0;
  #isStopping = false;

  constructor(name: string) {
    this.#name = name;
  }

  /** Rejects when a process exits before `stop`. */
  get failure(): Promise<never> {
    return this.#failure.promise;
  }

  get pids(): number[] {
    return [...this.#running.keys()].flatMap(({ pid }) => pid ?? []);
  }

  add(child: ChildProcess): ChildProcess {
    const name = `${this.#name} ${++this.#added}`;
    const exited = new Promise<void>((done) => {
      child.once('exit', (code, signal) => {
        this.#running.delete(child);
        done();
        if (this.#isStopping) return;
        const cause =
          signal === null
            ? `exited with code ${code}: see its output above`
            : `was ended by ${signal}: check whether the machine ran out of memory`;
        this.#failure.reject(new TypeError(`${name} ${cause}`));
      });
    });
    this.#running.set(child, exited);
    return child;
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const child of this.#running.keys()) child.kill('SIGKILL');
    await Promise.all(this.#running.values());
  }
}
