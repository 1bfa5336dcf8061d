/** Random user actions on devices that run the SDK. */
import type { Conversation, MessageRow } from '@parley/sdk';
import type { SimRandom } from './sim-random.ts';
import { EMOJIS, type Deletion } from './user-actions.ts';
import type { SdkDevice } from './sdk-device.ts';
import type { Account } from './virtual-accounts.ts';

export interface SdkPeopleParts {
  readonly chance: SimRandom;
  readonly accounts: readonly Account[];
  /** The groups in this simulation run. Groups created here are added to the set. */
  readonly groups: Set<string>;
  readonly deleted: Deletion[];
  readonly nowMs: () => number;
}

export class SdkUserActions {
  readonly #parts: SdkPeopleParts;
  #sent = 0;

  constructor(parts: SdkPeopleParts) {
    this.#parts = parts;
  }

  act(device: SdkDevice): void {
    const { chance } = this.#parts;
    if (device.client === undefined) {
      if (!device.isAlive) device.start();
      return;
    }
    const { unplugs, kills } = device.habits;
    if (chance.chance(kills)) return device.kill();
    if (chance.chance(unplugs)) return device.goOffline(chance.between(50, 2000));
    const u = chance.unit();
    if (u < 0.5) this.#talk(device);
    else if (u < 0.56) this.#createGroup(device);
    else if (u < 0.64) this.#changeMembers(device);
    else if (u < 0.74) this.#changeMessage(device);
    else if (u < 0.86) this.#thinkAgain(device);
    else if (u < 0.94) this.#read(device);
    else device.emitSignal(chance.pick(['online', 'offline', 'wake']));
  }

  #talk(device: SdkDevice): void {
    const { chance } = this.#parts;
    const conversation = this.#somewhere(device);
    if (conversation === undefined || !conversation.info.get().canSend) return;
    for (let left = chance.chance(0.3) ? chance.between(2, 20) : 1; left > 0; left--) {
      const more = chance.chance(0.1) ? 'y'.repeat(chance.between(100, 2000)) : '';
      device.sendText(conversation, `${device.name} ${++this.#sent} ${more}`);
    }
  }

  #somewhere(device: SdkDevice): Conversation | undefined {
    const { chance, accounts } = this.#parts;
    const { client } = device;
    if (client === undefined) return undefined;
    const groups = this.#groupsOf(device);
    if (groups.length > 0 && chance.chance(0.6)) return client.conversation(chance.pick(groups));
    return client.direct(chance.pick(accounts).userId);
  }

  #groupsOf(device: SdkDevice): readonly string[] {
    const { client } = device;
    if (client === undefined) return [];
    const all = client.conversations({ filter: 'groups' });
    all.show(0, 200);
    const { rows } = all.get();
    all.close();
    return rows.map(({ id }) => id);
  }

  #createGroup(device: SdkDevice): void {
    const { chance, accounts, groups } = this.#parts;
    const { client } = device;
    if (client === undefined) return;
    const members = accounts.filter(() => chance.chance(0.6)).map(({ userId }) => userId);
    const made = client.createGroup({ name: `s${++this.#sent}`, members });
    groups.add(made.id);
    if (chance.chance(0.5)) device.sendText(made, `${device.name} ${++this.#sent} first`);
  }

  #changeMembers(device: SdkDevice): void {
    const { chance, accounts } = this.#parts;
    const { client } = device;
    const groups = this.#groupsOf(device);
    if (client === undefined || groups.length === 0) return;
    const { members } = client.conversation(chance.pick(groups));
    const { userId } = chance.pick(accounts);
    const u = chance.unit();
    const change =
      u < 0.5 ? members.add([userId]) : u < 0.85 ? members.remove(userId) : members.leave();
    // Ignore errors. The log shows whether the change actually took effect.
    change.catch(() => undefined);
  }

  #react(device: SdkDevice): void {
    const { chance } = this.#parts;
    const conversation = this.#somewhere(device);
    const timeline = conversation?.timeline('latest');
    const rows = (timeline?.get().rows ?? []).filter((row) => row.is === 'message' && !row.deleted);
    timeline?.close();
    if (conversation === undefined || rows.length === 0) return;
    device.react(conversation, chance.pick(rows).key, chance.pick(EMOJIS), chance.chance(0.7));
  }

  #changeMessage(device: SdkDevice): void {
    const { chance, deleted, nowMs } = this.#parts;
    const { client } = device;
    if (chance.chance(0.4)) return this.#react(device);
    const said = device.said.filter(({ is, outcome }) => is === 'message' && outcome !== 'failed');
    if (client === undefined || said.length === 0) return;
    const { key, conversation: id } = chance.pick(said);
    const conversation = client.conversation(id);
    const timeline = conversation.timeline('latest');
    const row = timeline
      .get()
      .rows.find((one): one is MessageRow => one.is === 'message' && one.key === key);
    timeline.close();
    if (row === undefined || row.deleted || !row.mine) return;
    if (chance.chance(0.6)) device.edit(conversation, key, `edited ${++this.#sent}`);
    else
      device.remove(conversation, key, () => {
        if (row.sequence !== undefined)
          deleted.push({ conversation: id, sequence: row.sequence, atMs: nowMs() });
      });
  }

  /** Retries or cancels a failed send, and cancels a pending one. */
  #thinkAgain(device: SdkDevice): void {
    const { chance } = this.#parts;
    const failed = device.said.filter(({ outcome }) => outcome === 'failed');
    const open = device.said.filter(({ outcome }) => outcome === 'open').slice(-10);
    if (failed.length > 0 && chance.chance(0.7)) device.retry(chance.pick(failed));
    else if (failed.length > 0) device.cancel(chance.pick(failed));
    if (open.length > 0) device.cancel(chance.pick(open));
  }

  #read(device: SdkDevice): void {
    const { client } = device;
    const all = client?.conversations({ filter: 'unread' });
    all?.show(0, 200);
    for (const { id } of all?.get().rows ?? []) {
      const conversation = client?.conversation(id);
      conversation?.markRead(conversation.info.get().head);
    }
    all?.close();
  }
}
