/**
 * A minimal client that follows the contract. It has an outbox, calls, conversation state, and a simulated or real
 * connection, and it records everything it does and sees. It is simpler and more aggressive than the SDK: it pipelines
 * as many requests as allowed and may disconnect at any time.
 */
import { type ResponseCallback, DeviceCalls } from './device-calls.ts';
import { DeviceOutbox } from './device-outbox.ts';
import type {
  DeviceConnection,
  DeviceOptions,
  DeviceSocket,
  DeviceEnvironment,
} from './device-environment.ts';
import { type DeviceConversation, DeviceConversations } from './device-conversations.ts';
import type { DeviceSocketEvents } from './virtual-socket.ts';
import { asNumber, asList, asObject, asString, checkVeto, type Json } from './wire.ts';

const RECONNECT_MS = 300;
const SILENCE_MS = 40_000;

export class ScriptedDevice<S extends DeviceSocket = DeviceSocket> {
  readonly name: string;
  readonly userId: string;
  readonly #options: DeviceOptions<S>;
  readonly #environment: DeviceEnvironment<S>;
  readonly #outbox: DeviceOutbox;
  readonly #calls: DeviceCalls;
  readonly #known: DeviceConversations;
  #socket: S | undefined;
  #events: DeviceSocketEvents | undefined;
  #isReady = false;
  #isOffline = false;
  #nextFrame = 2;
  #lastReceivedMs = 0;
  #connections = 0;

  constructor(options: DeviceOptions<S>) {
    this.name = options.name;
    this.userId = options.userId;
    this.#options = options;
    this.#environment = options.world;
    const line = this.#line();
    this.#outbox = new DeviceOutbox(options, line);
    this.#calls = new DeviceCalls(options.time, line);
    this.#known = new DeviceConversations(options, line, this.#calls);
  }

  get conversations(): ReadonlyMap<string, DeviceConversation> {
    return this.#known.byId;
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  get connections(): number {
    return this.#connections;
  }

  get unanswered(): number {
    return this.#outbox.unanswered + this.#calls.unanswered;
  }

  get socket(): S | undefined {
    return this.#socket;
  }

  get isSettled(): boolean {
    return this.unanswered === 0 && this.#isReady && this.#known.isComplete;
  }

  start(): void {
    this.#connect();
    this.#options.time.every(5000, () => this.#watch());
  }

  disconnect(): void {
    this.#isOffline = true;
    this.#lost();
    this.#socket?.disconnect();
  }

  /** Goes offline for the given time. */
  sleep(ms: number): void {
    this.disconnect();
    this.#options.time.after(ms, () => this.wake());
  }

  wake(): void {
    if (!this.#isOffline) return;
    this.#isOffline = false;
    this.#connect();
  }

  send(to: string, body: Json, done?: (commit: Json | undefined) => void): string {
    return this.#outbox.send(to, body, done);
  }

  /** Retries until there is a final response. `done` receives the response or the error reason. */
  call(method: string, request: Json, done: ResponseCallback): void {
    this.#calls.call(method, request, done);
  }

  /** Requests the first page of the conversation list, without applying it to the device's state. */
  probeList(done: ResponseCallback, allowPartial = false): void {
    this.#calls.call('Sync.ListConversations', { pageSize: 20, allowPartial }, done);
  }

  markRead(id: string): void {
    this.#known.markRead(id);
  }

  sendFrame(frame: Json): void {
    if (this.#isReady) this.#writeFrame(frame);
  }

  #line(): DeviceConnection {
    const device = this;
    return {
      get isReady() {
        return device.#isReady;
      },
      get reader() {
        return `${device.name}#${device.#connections}`;
      },
      send: (frame) => this.#writeFrame(frame),
      request: (frame) => {
        const id = this.#nextFrame++;
        this.#writeFrame({ id, ...frame });
        return id;
      },
    };
  }

  #connect(): void {
    if (this.#isOffline) return;
    this.#connections += 1;
    const events: DeviceSocketEvents = {
      onOpen: () => this.#isCurrent(events) && this.#hello(),
      message: (message) => this.#isCurrent(events) && this.#message(message),
      onClose: (code, reason) => this.#isCurrent(events) && this.#closed(code, reason),
    };
    this.#events = events;
    this.#lastReceivedMs = this.#options.time.monotonicMs();
    this.#socket = this.#environment.open(events);
    if (this.#socket === undefined) this.#connectLater();
  }

  #isCurrent(events: DeviceSocketEvents): boolean {
    return this.#events === events && !this.#isOffline;
  }

  #hello(): void {
    this.#writeFrame({
      id: 1,
      hello: { token: this.#options.token, ...this.#known.getResumeState() },
    });
  }

  #closed(code: number, reason: string): void {
    this.#lost();
    if (code >= 4500 && reason !== 'REPLACED')
      this.#environment.reportViolation(
        `${this.name} was disconnected permanently: ${code} ${reason}`,
      );
    this.#connectLater();
  }

  #lost(): void {
    this.#isReady = false;
    this.#events = undefined;
    this.#outbox.onDisconnect();
    this.#calls.onDisconnect();
  }

  #connectLater(): void {
    const { time, random } = this.#options;
    time.after(RECONNECT_MS * (0.2 + random.unit()), () => {
      if (this.#events === undefined || this.#socket === undefined) this.#connect();
    });
  }

  /** Treats a connection that has been silent for too long as half-open. */
  #watch(): void {
    const silentMs = this.#options.time.monotonicMs() - this.#lastReceivedMs;
    if (this.#isOffline || this.#events === undefined || silentMs < SILENCE_MS) return;
    this.#socket?.disconnect();
    this.#lost();
    this.#connectLater();
  }

  #writeFrame(frame: Json): void {
    this.#socket?.sendText(JSON.stringify(frame));
  }

  #message(message: string): void {
    this.#lastReceivedMs = this.#options.time.monotonicMs();
    const parsed: unknown = JSON.parse(message);
    for (const frame of Array.isArray(parsed) ? asList(parsed) : [asObject(parsed)])
      this.#frame(frame);
  }

  #frame(frame: Json): void {
    checkVeto(frame, this.#options.world);
    const id = asNumber(frame['id']);
    if ('ready' in frame) this.#ready(asObject(frame['ready']));
    else if ('commit' in frame) this.#outbox.committed(id, asObject(frame['commit']));
    else if ('result' in frame) this.#calls.onResponse(id, asObject(frame['result']));
    else if ('error' in frame) this.#refused(id, asString(asObject(frame['error'])['reason']));
    else if ('rows' in frame) this.#known.rows(asObject(frame['rows']));
    else if ('heads' in frame) this.#known.heads(asObject(frame['heads']));
    else if ('conversations' in frame) this.#known.applyViews(asObject(frame['conversations']));
    else if ('receipts' in frame) this.#known.receipts(asObject(frame['receipts']));
    else if ('gap' in frame) this.#known.gap(asObject(frame['gap']));
    else if ('caughtUp' in frame) this.#known.token(asObject(frame['caughtUp']));
    else if ('token' in frame) this.#known.token(asObject(frame['token']));
    else if ('flow' in frame) this.#known.onFramesDropped();
    else if ('ping' in frame) this.#writeFrame({ pong: {} });
  }

  #ready(ready: Json): void {
    this.#isReady = true;
    this.#known.ready(ready['resumed'] === true);
    this.#outbox.ready();
    this.#calls.ready();
    this.#known.catchUp();
  }

  #refused(frameId: number, reason: string): void {
    if (!this.#calls.onRejection(frameId, reason)) this.#outbox.refused(frameId, reason);
  }
}
