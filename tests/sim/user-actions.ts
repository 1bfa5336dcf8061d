/** Randomly generated user actions for a simulation run. */
import { decodeId, encodeId, encodeUuid, groupConversationRaw } from '../../core/ids.ts';
import type { SimRandom } from './sim-random.ts';
import { resolveConversationId } from './device-environment.ts';
import type { DeviceConversation } from './device-conversations.ts';
import type { ScriptedDevice } from './scripted-device.ts';
import type { Account } from './virtual-accounts.ts';
import { asNumber, asObject, asString, type Json } from './wire.ts';

export interface Deletion {
  readonly conversation: string;
  readonly sequence: number;
  readonly atMs: number;
}

export interface UserActionsOptions {
  readonly random: SimRandom;
  readonly accounts: readonly Account[];
  readonly devices: readonly ScriptedDevice[];
  readonly nowMs: () => number;
  readonly reportViolation: (what: string) => void;
}

export const EMOJIS: readonly string[] = ['👍', '❤️', '👩🏽‍🚀'];

const GROUP_REJECTIONS: ReadonlySet<string> = new Set([
  'NOT_A_MEMBER',
  'ROLE_REQUIRED',
  'LAST_OWNER',
  'CONVERSATION_UNKNOWN',
  'USER_UNKNOWN',
]);

export class UserActions {
  /** The conversation IDs of all the groups that users have tried to create. */
  readonly groups: Set<string> = new Set();
  readonly deleted: Deletion[] = [];
  readonly #options: UserActionsOptions;
  #sent = 0;
  /**
   * Whether users send expiring messages. This triples the length of a run, because we have to wait for the last one to
   * expire.
   */
  readonly #areFleeting: boolean;

  constructor(options: UserActionsOptions) {
    this.#options = options;
    this.#areFleeting = options.random.chance(0.15);
  }

  act(): void {
    const { random, devices } = this.#options;
    const device = random.pick(devices);
    const u = random.unit();
    if (u < 0.5) this.#sendMessages(device);
    else if (u < 0.58) this.#createGroup(device);
    else if (u < 0.7) this.#changeMembers(device);
    else if (u < 0.82) this.#changeMessage(device);
    else if (u < 0.95) this.#read(device);
    else this.#settings(device);
  }

  #sendMessages(device: ScriptedDevice): void {
    const { random } = this.#options;
    const to = this.#address(device);
    for (let left = random.chance(0.3) ? random.between(2, 12) : 1; left > 0; left--)
      device.send(to, this.#message());
  }

  #message(): Json {
    const { random, accounts } = this.#options;
    const body = `${++this.#sent} ${'x'.repeat(random.chance(0.1) ? random.between(500, 3000) : 8)}`;
    const mention = {
      type: 'mention',
      offset: 0,
      length: 1,
      userId: random.pick(accounts).userId,
    };
    const entities = random.chance(0.1) ? { entities: [mention] } : {};
    const silent = random.chance(0.05) ? { silent: true } : {};
    const expiring =
      this.#areFleeting && random.chance(0.2) ? { expireAfterMs: random.between(1, 5000) } : {};
    return { message: { text: { body, ...entities }, ...silent, ...expiring } };
  }

  /** Picks a destination: a known group or any user, including the sender. */
  #address(device: ScriptedDevice): string {
    const { random, accounts } = this.#options;
    const groups = this.#getGroups(device);
    if (groups.length > 0 && random.chance(0.6)) return random.pick(groups).id;
    return `direct:${random.pick(accounts).userId}`;
  }

  #getGroups(device: ScriptedDevice): readonly DeviceConversation[] {
    return [...device.conversations.values()].filter((c) => c.isMember && this.groups.has(c.id));
  }

  #createGroup(device: ScriptedDevice): void {
    const { random, accounts, reportViolation } = this.#options;
    const requestId = random.uuid();
    const creator = decodeId('usr', device.userId) ?? new Uint8Array(16);
    const id = encodeId('cnv', groupConversationRaw(creator, requestId));
    const members = accounts.filter(() => random.chance(0.6)).map(({ userId }) => userId);
    this.groups.add(id);
    const settings = random.chance(0.3) ? { settings: { history: 'all' } } : {};
    const request = { requestId: encodeUuid(requestId), name: `g${this.groups.size}`, members };
    device.call('Conversations.Create', { ...request, ...settings }, (answer, reason) => {
      // The group was created, but the response was lost and the creator was removed before retrying.
      if (reason === 'NOT_A_MEMBER') return;
      if (answer === undefined) reportViolation(`a group was not created: ${reason}`);
      else if (asString(answer['conversationId']) !== id) reportViolation('a group got another id');
      // Members start sending immediately, in some cases before the server has notified them about the group.
      else if (random.chance(0.5)) device.send(id, this.#message());
    });
  }

  #changeMembers(device: ScriptedDevice): void {
    const { random, accounts, reportViolation } = this.#options;
    const groups = this.#getGroups(device);
    if (groups.length === 0) return this.#createGroup(device);
    const conversationId = random.pick(groups).id;
    const { userId } = random.chance(0.2) ? { userId: device.userId } : random.pick(accounts);
    const done = (answer: Json | undefined, reason: string): void => {
      if (answer === undefined && !GROUP_REJECTIONS.has(reason))
        reportViolation(`a change of members was refused: ${reason}`);
    };
    const u = random.unit();
    if (u < 0.45)
      device.call('Conversations.AddMembers', { conversationId, userIds: [userId] }, done);
    else if (u < 0.85) device.call('Conversations.RemoveMember', { conversationId, userId }, done);
    else {
      const role = random.pick(['member', 'admin', 'owner']);
      device.call('Conversations.UpdateMember', { conversationId, userId, role }, done);
    }
  }

  #changeMessage(device: ScriptedDevice): void {
    const { random } = this.#options;
    const known = [...device.conversations.values()].filter((c) => c.isMember && c.rows.size > 0);
    if (known.length === 0) return this.#sendMessages(device);
    const c = random.pick(known);
    const rows = [...c.rows].filter(([, row]) => row.isMessage);
    const own = rows.filter(([, row]) => row.sender === device.userId);
    const to = this.#getAddress(device, c);
    if (to === undefined) return;
    if (rows.length > 0 && random.chance(0.1)) {
      const [sequence] = random.pick(rows);
      device.send(to, { pin: { target: { sequence }, op: random.chance(0.7) ? 'add' : 'remove' } });
    } else if (rows.length > 0 && random.chance(0.4)) {
      const [sequence] = random.pick(rows);
      const op = random.chance(0.7) ? 'add' : 'remove';
      device.send(to, { reaction: { target: { sequence }, emoji: random.pick(EMOJIS), op } });
    } else if (own.length > 0) {
      const [sequence] = random.pick(own);
      const target = { sequence };
      if (random.chance(0.6)) {
        const edited = { text: { body: `edited ${++this.#sent}` } };
        device.send(to, { edit: { target, message: edited } });
      } else
        device.send(to, { delete: { target } }, (commit) => {
          if (commit !== undefined)
            this.deleted.push({ conversation: c.id, sequence, atMs: this.#options.nowMs() });
        });
    }
  }

  /** Outbox sequence numbers are assigned per address, so always use the same address for a given conversation. */
  #getAddress(device: ScriptedDevice, c: DeviceConversation): string | undefined {
    if (this.groups.has(c.id)) return c.id;
    for (const { userId } of this.#options.accounts) {
      const to = `direct:${userId}`;
      if (resolveConversationId(device.userId, to) === c.id) return to;
    }
    return undefined;
  }

  #read(device: ScriptedDevice): void {
    for (const c of device.conversations.values())
      if (this.#options.random.chance(0.6)) device.markRead(c.id);
  }

  #settings(device: ScriptedDevice): void {
    const { random, reportViolation } = this.#options;
    const groups = this.#getGroups(device);
    if (groups.length === 0) return;
    const conversationId = random.pick(groups).id;
    if (random.chance(0.5)) {
      const conversation = { name: `renamed ${++this.#sent}` };
      device.call('Conversations.Update', { conversationId, conversation }, (answer, reason) => {
        if (answer === undefined && !GROUP_REJECTIONS.has(reason))
          reportViolation(`a renaming was refused: ${reason}`);
      });
      return;
    }
    const me = { archived: true };
    device.call('Conversations.SetMyState', { conversationId, me }, (answer, reason) => {
      if (answer === undefined) {
        if (!GROUP_REJECTIONS.has(reason)) reportViolation(`a setting was refused: ${reason}`);
      } else if (asNumber(asObject(answer)['head']) < 1)
        reportViolation('a setting answered with nothing');
    });
  }
}
