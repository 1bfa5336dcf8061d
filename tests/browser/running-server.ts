/** A server with the settings of the browser tests, and a log that spans its restarts. */
import { ServerUnderTest, type ServerUnderTestOptions } from '../harness/server-under-test.ts';
import { BROWSER_SETTINGS } from '../harness/settings.ts';

/** Startup normally takes a second or two, but can take much longer on a busy machine. */
const READY_MS = 110_000;
const STOP_MS = 15_000;
const LOG_CHARS_MAX = 4_000_000;

export class RunningServer {
  readonly #server: ServerUnderTest;
  #earlierLog = '';

  constructor(env: ServerUnderTestOptions['env'] = {}) {
    this.#server = new ServerUnderTest({
      defaults: BROWSER_SETTINGS,
      env,
      runsInRoot: true,
      logCharsMax: LOG_CHARS_MAX,
    });
  }

  /** The URL assigned when the server was first started. Restarts keep the same port. */
  get url(): string {
    return this.#server.url;
  }

  get dataDir(): string {
    return this.#server.dataDir;
  }

  /** The tail of the server's output, across all restarts. */
  get log(): string {
    return this.#earlierLog + this.#server.readyLine + this.#server.log;
  }

  async start(): Promise<void> {
    this.#earlierLog = this.log.slice(-LOG_CHARS_MAX);
    await this.#server.start({}, READY_MS);
  }

  /** Kills the server with SIGKILL. */
  kill(): Promise<void> {
    return this.#server.kill();
  }

  /** Stops the server and removes its data. */
  async stop(): Promise<void> {
    const late = setTimeout(() => void this.kill(), STOP_MS);
    await this.#server.remove().finally(() => clearTimeout(late));
  }
}
