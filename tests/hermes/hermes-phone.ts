/** Runs the app in the host program, and operates it. Any error in the app fails the next action. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { App } from './build-app.ts';
import type { Host } from './build-host.ts';
import type { Reply } from './device/bridge.ts';
import type { Control, Screen } from './device/screen.ts';
import { Services } from './services.ts';

const WAIT_MS = Number(process.env['WAIT_MS'] ?? 60_000);

type Text = string | RegExp;
interface Request {
  readonly method: keyof Services | 'nextEvent';
  readonly args: unknown[];
  /** An asynchronous call has an ID, and gets its result as an event. */
  readonly id?: number;
}

export class HermesPhone extends Services {
  /** The routes and the sheets, by file and line, that have been on the screen. */
  readonly opened: Set<string> = new Set();
  readonly #host: Host;
  readonly #app: App;
  #process: ChildProcess | undefined;
  #sendEvent: (...event: unknown[]) => void = () => undefined;
  #isIdle: () => boolean = () => false;
  #errors: string[] = [];
  #resolveRequest: ((value: unknown) => void) | undefined;

  constructor(host: Host, app: App, serverUrl: string) {
    super(serverUrl);
    this.#host = host;
    this.#app = app;
  }

  /** Kills the running app first. */
  async launch(): Promise<void> {
    await this.kill();
    const [program = '', ...options] = this.#host.command;
    const child = spawn(program, [...options, '--', ...this.#app.scripts], {
      cwd: this.folder,
      env: this.#host.env,
    });
    const events: unknown[][] = [['start']];
    let isWaiting = false;
    let inFlight = 0;
    let log = '';
    const reply = (content: Reply): unknown => child.stdin.write(`${JSON.stringify(content)}\n`);
    const flush = (): void => {
      if (!isWaiting || events.length === 0) return;
      isWaiting = false;
      reply({ value: events.shift() });
    };
    const sendEvent = (...event: unknown[]): void => {
      events.push(event);
      flush();
    };
    const handle = async (request: Request): Promise<unknown> => {
      if (request.method === 'nextEvent') {
        isWaiting = true;
        return flush();
      }
      if (request.id === undefined) return reply(await this.#run(request));
      reply({});
      const weight = Number(request.method !== 'runTimer' || Number(request.args[0]) < 50);
      inFlight += weight;
      sendEvent('settle', request.id, await this.#run(request));
      return (inFlight -= weight);
    };
    createInterface(child.stdout).on('line', (line) => {
      if (this.#process !== child) return;
      if (line === '') sendEvent('wake');
      else void handle(JSON.parse(line) as Request);
    });
    child.stdin.on('error', () => undefined);
    child.stderr.on('data', (text) => (log = `${log}${text}`.slice(-8000)));
    child.on('close', (code, signal) => {
      if (this.#process === child) this.fail(`The app ended with ${code ?? signal}.\n${log}`);
    });
    [this.#process, this.#sendEvent, this.#errors] = [child, sendEvent, []];
    this.#isIdle = () => isWaiting && inFlight + this.pendingCalls.size === 0;
  }

  async kill(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child?.kill('SIGKILL')) await once(child, 'close');
    this.releaseResources();
  }

  fail(text: string): void {
    if (this.#errors.length < 3) this.#errors.push(this.#app.symbolicate(text).slice(0, 3000));
    this.#resolveRequest?.(undefined);
  }

  answer(value: unknown): void {
    this.#resolveRequest?.(value);
  }

  protected getEmitter(): (name: string, event: object) => void {
    return this.#sendEvent.bind(undefined, 'emit');
  }

  /** Returns the value of a script, which runs in the app's realm. */
  evaluate(code: string): Promise<unknown> {
    return this.#request('evaluate', code);
  }

  /** Waits until the app has no work in progress, apart from long timers. */
  async readScreen(): Promise<Screen> {
    await waitFor(() => this.#errors.length > 0 || this.#isIdle(), 'the app to become idle');
    const screen = (await this.#request('readScreen')) as Screen;
    const sheets = screen.sheets.map(
      (frame) => /src\/[^:]+:\d+/.exec(this.#app.symbolicate(frame))?.[0] ?? frame,
    );
    for (const name of [screen.route?.name ?? [], sheets].flat()) this.opened.add(name);
    return { ...screen, sheets };
  }

  /** Returns the first text that matches. */
  see(text: Text): Promise<string> {
    return this.#find(text, ({ texts }) => texts.find((each) => matches(each, text)));
  }

  /** A string matches the start of a label. */
  async operate(action: Control['action'], label: Text, text?: string): Promise<void> {
    const { index } = await this.#find(label, ({ controls }) =>
      controls
        .map((control, position) => ({ ...control, index: position }))
        .find((control) => control.action === action && matches(control.label, label)),
    );
    this.operateAt(index, text);
  }

  /** `index` refers to the controls that were read last. */
  operateAt(index: number, text?: string): void {
    this.#sendEvent('operate', index, text);
  }

  async tap(...labels: Text[]): Promise<void> {
    for (const label of labels) await this.operate('tap', label);
  }

  type(label: Text, text: string): Promise<void> {
    return this.operate('type', label, text);
  }

  /** Presses Android's back button. */
  async back(): Promise<void> {
    await this.readScreen();
    this.#sendEvent('back');
  }

  async #find<T>(what: Text, find: (screen: Screen) => T | undefined): Promise<T> {
    let screen: Screen | undefined;
    const describe = (): string =>
      `${String(what)} among ${JSON.stringify([screen?.texts, screen?.controls.map(({ label }) => label)])}`;
    const check = async (): Promise<T | undefined> => find((screen = await this.readScreen()));
    return (await waitFor(check, describe, { timeoutMs: WAIT_MS })) as T;
  }

  async #request(...event: unknown[]): Promise<unknown> {
    const answer = new Promise((resolve) => (this.#resolveRequest = resolve));
    this.#sendEvent(...event);
    const value = this.#errors.length === 0 && (await answer);
    if (this.#errors.length > 0) throw new Error(`The app failed:\n${this.#errors.join('\n')}`);
    return value;
  }

  async #run({ method, args }: Request): Promise<Reply> {
    try {
      return { value: await Reflect.apply(Reflect.get(this, method) as never, this, args) };
    } catch (error) {
      return { error: (error as Error).message };
    }
  }
}

function matches(text: string, pattern: Text): boolean {
  return typeof pattern === 'string' ? text.startsWith(pattern) : pattern.test(text);
}
