/**
 * A fixture with two users (optionally three) whose devices use end-to-end encryption, and a server that enforces the
 * log's validation rules.
 */
import type { Body, ConversationId, Message } from '../src/protocol/contract.ts';
import { directConversationId } from '../src/protocol/ids.ts';
import { E2eeDevice } from './e2ee-device.ts';
import { E2eeServer } from './e2ee-server.ts';
import { IMMEDIATE_SCHEDULER, type Scheduler } from './scheduler.ts';
import { ANA, BO, CY } from './client-fixture.ts';

export const DM: ConversationId = directConversationId(ANA, BO);
export const NOTES: ConversationId = directConversationId(ANA, ANA);

const servers: E2eeServer[] = [];

// A device's retries take no time here, so one that outlived its test would keep the process busy. The
// simulations also use this fixture outside Mocha.
(globalThis as { afterEach?: (hook: () => void) => void }).afterEach?.(() => {
  for (const server of servers.splice(0)) server.isStopped = true;
});

export class E2eeFixture {
  readonly server: E2eeServer = new E2eeServer();
  readonly #turns: Scheduler;

  /** Without `turns`, events are delivered immediately. */
  constructor(turns: Scheduler = IMMEDIATE_SCHEDULER) {
    this.#turns = turns;
    servers.push(this.server);
    for (const user of [ANA, BO, CY]) this.server.devices.set(user, new Set());
  }

  async startDevice(user: string, deviceId: string): Promise<E2eeDevice> {
    const parts = { server: this.server, user, deviceId, peers: [ANA, BO, CY] };
    const device = new E2eeDevice({ ...parts, turns: this.#turns });
    await device.start();
    return device;
  }

  async startReadyDevice(user: string, deviceId: string): Promise<E2eeDevice> {
    const device = await this.startDevice(user, deviceId);
    await device.until(() => device.isReady);
    // The device notifies the server just after it becomes ready.
    await device.until(() => this.server.isReady(user));
    return device;
  }

  /** Adds another device for the user, linked by the existing device `by`. */
  async linkDevice(user: string, deviceId: string, by: E2eeDevice): Promise<E2eeDevice> {
    const device = await this.startDevice(user, deviceId);
    const { code, linked } = await device.e2ee.link();
    await by.e2ee.approve(code);
    await linked;
    return device;
  }

  /** Appends a row with the same content as an earlier row, bypassing the log's validation. */
  replayRow(sequence: number, id: ConversationId = DM): void {
    const log = this.server.logs.get(id);
    const row = log?.rows[sequence - 1];
    if (log !== undefined && row !== undefined) this.appendRow({ ...row }, id);
  }

  appendRow(row: Omit<Message, 'sequence'>, id: ConversationId = DM): void {
    const log = this.server.logs.get(id);
    if (log === undefined) return;
    const sequence = log.rows.length + 1;
    log.rows.push({ ...row, sequence });
    if (row.content?.sealed?.kind === 'commit') log.mlsEpoch = log.mlsCommit = sequence;
  }

  getKinds(id: ConversationId = DM): (string | undefined)[] {
    const rows = this.server.logs.get(id)?.rows ?? [];
    return rows.map(({ content }) => content?.sealed?.kind);
  }
}

function getBodyText(body: Body | undefined): string | undefined {
  return body?.message?.text?.body;
}

/** Returns the message texts, with undefined for messages that cannot be decrypted. */
export async function readTexts(
  device: E2eeDevice,
  id: ConversationId = DM,
): Promise<(string | undefined)[]> {
  const { rows = [] } = device.parts.server.logs.get(id) ?? {};
  // A removed device that cannot read the vault leaves a commit pending, but a commit is not a message.
  const isShown = (sequence: number): boolean =>
    !(device.isReady || device.isRemoved) || rows[sequence - 1]?.content?.sealed?.kind !== 'commit';
  const bodies = [...(await device.read(id))].flatMap(([at, body]) => (isShown(at) ? [body] : []));
  return bodies.filter((body) => body === undefined || body.message !== undefined).map(getBodyText);
}
