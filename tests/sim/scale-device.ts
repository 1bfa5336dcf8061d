/** A device for the scale simulation. It keeps no history and sends only what the workload requests. */
import type { Simulation } from './simulation.ts';
import type { Account } from './virtual-accounts.ts';
import type { VirtualGateway } from './virtual-gateway.ts';
import { VirtualSocket } from './virtual-socket.ts';
import { asList, asNumber, asObject, asString, type Json } from './wire.ts';

/** The time between the delivery of a message and its read marker. */
const READ_AFTER_MS = 700;

export class ScaleDevice {
  readonly account: Account;
  /** The addresses of the user's direct conversations and groups. */
  readonly directs: string[] = [];
  readonly groups: string[] = [];
  /** The latest status of each watched user, or '' before the first. */
  readonly watched: Map<string, string> = new Map();
  /** The number of markers to send for each received message. */
  marks = 0;
  rows = 0;
  /** The sum of the virtual times at which the rows arrived. */
  arrivalsMs = 0;
  syncToken = '';
  onFrame: ((frame: Json) => void) | undefined;
  readonly #world: Simulation;
  readonly #gateway: VirtualGateway;
  #token: string;
  readonly #pending = new Set<number>();
  #socket: VirtualSocket | undefined;
  #lastId = 0;
  #isConnecting = false;

  constructor(world: Simulation, gateway: VirtualGateway, name: string) {
    this.#world = world;
    this.#gateway = gateway;
    this.account = world.accounts.signUp(name);
    this.#token = world.accounts.signIn(this.account).token;
  }

  get isSettled(): boolean {
    return !this.#isConnecting && this.#pending.size === 0;
  }

  /** Later connections act as another device of the same user. */
  signInAgain(): void {
    this.#token = this.#world.accounts.signIn(this.account).token;
  }

  connect(then: 'wait' | 'list' | 'resume'): void {
    const { scope } = this.#gateway;
    this.#isConnecting = true;
    const resume = then === 'resume' ? { resume: { syncToken: this.syncToken } } : {};
    this.#socket = new VirtualSocket({
      device: scope,
      gateway: scope,
      random: this.#world.random,
      delayMaxMs: 1,
      trace: () => undefined,
      onGatewayClose: () => undefined,
      events: {
        onOpen: () => {
          this.request({ hello: { token: this.#token, ...resume } });
          if (then === 'list') this.list();
        },
        message: (text) => {
          for (const frame of asList([JSON.parse(text)].flat())) this.#handleFrame(frame);
        },
        onClose: () => undefined,
      },
    });
    this.#socket.open((socket) => this.#gateway.accept(socket));
  }

  disconnect(): void {
    this.#write({ bye: {} });
  }

  list(): void {
    this.request({ call: { method: 'Sync.ListConversations', request: { pageSize: 200 } } });
  }

  watch(users: readonly string[]): void {
    for (const user of users) this.watched.set(user, '');
    this.request({ focus: { users } });
  }

  send(to: string, clientMessageId: string, body: string): void {
    this.request({ send: { to, clientMessageId, body: { message: { text: { body } } } } });
  }

  request(frame: Json): void {
    this.#pending.add(++this.#lastId);
    this.#write({ id: this.#lastId, ...frame });
  }

  #write(frame: Json): void {
    this.#socket?.sendText(JSON.stringify(frame));
  }

  #handleFrame(frame: Json): void {
    this.onFrame?.(frame);
    this.#pending.delete(asNumber(frame['id']));
    if ('error' in frame || 'close' in frame || asObject(frame['gap'])['reason'] === 'EXPIRED')
      this.#world.reportViolation(`${this.account.name} received ${JSON.stringify(frame)}`);
    if ('caughtUp' in frame) this.#isConnecting = false;
    if ('ping' in frame) this.#write({ pong: {} });
    const { syncToken } = asObject(frame['token'] ?? frame['result']);
    this.syncToken = asString(syncToken) || this.syncToken;
    for (const { userId, status } of asList(asObject(frame['presence'])['users']))
      this.watched.set(asString(userId), asString(status));
    for (const item of asList(asObject(frame['rows'])['items']))
      for (const row of asList(item['rows'])) this.#handleRow(item, row);
  }

  #handleRow({ conversationId, epoch }: Json, { sequence, senderUserId }: Json): void {
    this.rows++;
    this.arrivalsMs += this.#world.time.nowMs;
    if (senderUserId === this.account.userId) return;
    const markers = [{ conversationId, epoch, sequence }];
    if (this.marks >= 1) this.#write({ receipt: { delivered: markers } });
    if (this.marks >= 2)
      this.#gateway.scope.after(READ_AFTER_MS, () => this.#write({ receipt: { read: markers } }));
  }
}
