/** Gives each library its own application on one server. A test runs for all libraries at once, so they share its waits. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before } from 'mocha';
import type { Call } from '../../limits/backend-sweeps.ts';
import { ApplicationsFixture } from '../../system/applications/fixture.ts';
import type { Backend } from '../../system/server-api/backend.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';
import { type Command, DriverProcess, type RunningCommand } from './driver-process.ts';
import { installLibraries, type Library } from './installations.ts';
import { ScriptedProxy } from './scripted-proxy.ts';

export interface Subject {
  readonly library: Library;
  readonly fixture: ApplicationsFixture;
  readonly server: ServerUnderTest;
  readonly proxy: ScriptedProxy;
  readonly token: string;
  readonly backend: Backend;
  readonly drivers: DriverProcess[];
  readonly start: (method: string, request: object, more?: Partial<Command>) => RunningCommand;
  readonly call: Call;
  /** Calls as the built-in application, which all libraries share and which has no work budget. */
  readonly callBuiltIn: Call;
}

/** The default deadline would make the tests depend on the speed of the machine. */
const PATIENT = { timeoutMs: 120_000 };

export class Libraries {
  readonly subjects: Subject[] = [];
  readonly #waiting: ((action: Promise<void>) => void)[] = [];
  #action: () => Promise<void> = () => Promise.resolve();
  #running = 0;

  async runEach(test: (subject: Subject) => Promise<void>): Promise<void> {
    const failures: Error[] = [];
    this.#running = this.subjects.length;
    await Promise.all(
      this.subjects.map(async (subject) => {
        const { language, release } = subject.library;
        await test(subject).catch((cause: unknown) =>
          failures.push(
            new Error(`${language}, ${release?.name ?? 'current'}: ${String(cause)}`, { cause }),
          ),
        );
        this.#running--;
        this.#releaseWaiting();
      }),
    );
    if (failures.length > 0)
      throw new Error(failures.map(({ message }) => message).join('\n'), {
        cause: failures[0]?.cause,
      });
  }

  /** Waits until every library has reached this step of the test or has failed, and then runs the action once. */
  runTogether(action: () => Promise<void>): Promise<void> {
    this.#action = action;
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#releaseWaiting();
    });
  }

  #releaseWaiting(): void {
    if (this.#waiting.length === 0 || this.#waiting.length < this.#running) return;
    const action = this.#action();
    for (const resolve of this.#waiting.splice(0)) resolve(action);
  }
}

/** Call this inside `describe`. */
export function useLibraries(): Libraries {
  const libraries = new Libraries();
  const { subjects } = libraries;
  const folder = mkdtempSync(join(tmpdir(), 'parley-libraries-'));
  let fixture: ApplicationsFixture | undefined;

  before(async () => {
    // Packing can reinstall the checkout's dependencies, so the server starts afterward.
    const installed = await installLibraries(folder);
    fixture = await ApplicationsFixture.start({ PARLEY_RATE_LIMITS: 'on' });
    const { token } = await fixture.openBuiltIn();
    for (const library of installed) subjects.push(await createSubject(fixture, library, token));
  });
  afterEach(() => {
    for (const { drivers, proxy } of subjects) {
      for (const driver of drivers.splice(drivers[0]?.isIdle ? 1 : 0)) driver.kill();
      proxy.steps = [];
      proxy.requests = [];
    }
  });
  after(async () => {
    for (const { drivers, proxy } of subjects) {
      for (const driver of drivers) driver.kill();
      proxy.stop();
    }
    rmSync(folder, { recursive: true, force: true });
    await fixture?.stop();
  });
  return libraries;
}

async function createSubject(
  fixture: ApplicationsFixture,
  library: Library,
  builtInToken: string,
): Promise<Subject> {
  const { server } = fixture;
  const { token, backend } = await fixture.createApplication(
    `${library.language}-${library.release?.commit ?? 'current'}`,
  );
  await backend.call('PUT users/ana', { name: 'Ana' });
  const proxy = new ScriptedProxy();
  await proxy.start(server.url);
  const drivers: DriverProcess[] = [];
  const start: Subject['start'] = (method, request, more) => {
    const driver =
      drivers.find(({ isIdle }) => isIdle) ?? new DriverProcess(library.driver, library.cwd);
    if (!drivers.includes(driver)) drivers.push(driver);
    return driver.run({ url: server.url, token, method, request, ...more });
  };
  const call: Call = (method, request) => start(method, request, { options: PATIENT }).result();
  const callBuiltIn: Call = (method, request) =>
    start(method, request, { options: PATIENT, token: builtInToken }).result();
  return { library, fixture, server, proxy, token, backend, drivers, start, call, callBuiltIn };
}
