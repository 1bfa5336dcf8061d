/** Random user actions on devices that run the SDK. */
import type { Conversation, MessageRow } from '@parley/sdk';
import type { SimRandom } from './sim-random.ts';
import { EMOJIS, type Deletion } from './user-actions.ts';
import type { SdkDevice } from './sdk-device.ts';
import type { Account } from './virtual-accounts.ts';

export interface SdkActionsOptions {
  readonly random: SimRandom;
  readonly accounts: readonly Account[];
  /** The groups in this simulation run. Groups created here are added to the set. */
  readonly groups: Set<string>;
  readonly deleted: Deletion[];
  readonly nowMs: () => number;
}

export class SdkUserActions {
  readonly #options: SdkActionsOptions;
  #sent = 0;

  constructor(options: SdkActionsOptions) {
    this.#options = options;
  }

  act(device: SdkDevice): void {
    const { random } = this.#options;
    if (device.client === undefined) {
      if (!device.isAlive) device.start();
      return;
    }
    const { unplugs, kills } = device.habits;
    if (random.chance(kills)) return device.kill();
    if (random.chance(unplugs)) return device.goOffline(random.between(50, 2000));
    const u = random.unit();
    if (u < 0.5) this.#sendMessages(device);
    else if (u < 0.56) this.#createGroup(device);
    else if (u < 0.64) this.#changeMembers(device);
    else if (u < 0.74) this.#changeMessage(device);
    else if (u < 0.86) this.#thinkAgain(device);
    else if (u < 0.94) this.#read(device);
    else device.emitSignal(random.pick(['online', 'offline', 'wake']));
  }

  #sendMessages(device: SdkDevice): void {
    const { random } = this.#options;
    const conversation = this.#somewhere(device);
    if (conversation === undefined || !conversation.info.get().canSend) return;
    for (let left = random.chance(0.3) ? random.between(2, 20) : 1; left > 0; left--) {
      const more = random.chance(0.1) ? 'y'.repeat(random.between(100, 2000)) : '';
      device.sendText(conversation, `${device.name} ${++this.#sent} ${more}`);
    }
  }

  #somewhere(device: SdkDevice): Conversation | undefined {
    const { random, accounts } = this.#options;
    const { client } = device;
    if (client === undefined) return undefined;
    const groups = this.#getGroups(device);
    if (groups.length > 0 && random.chance(0.6)) return client.conversation(random.pick(groups));
    return client.direct(random.pick(accounts).userId);
  }

  #getGroups(device: SdkDevice): readonly string[] {
    const { client } = device;
    if (client === undefined) return [];
    const all = client.conversations({ filter: 'groups' });
    all.show(0, 200);
    const { rows } = all.get();
    all.close();
    return rows.map(({ id }) => id);
  }

  #createGroup(device: SdkDevice): void {
    const { random, accounts, groups } = this.#options;
    const { client } = device;
    if (client === undefined) return;
    const members = accounts.filter(() => random.chance(0.6)).map(({ userId }) => userId);
    const made = client.createGroup({ name: `s${++this.#sent}`, members });
    groups.add(made.id);
    if (random.chance(0.5)) device.sendText(made, `${device.name} ${++this.#sent} first`);
  }

  #changeMembers(device: SdkDevice): void {
    const { random, accounts } = this.#options;
    const { client } = device;
    const groups = this.#getGroups(device);
    if (client === undefined || groups.length === 0) return;
    const { members } = client.conversation(random.pick(groups));
    const { userId } = random.pick(accounts);
    const u = random.unit();
    const change =
      u < 0.5 ? members.add([userId]) : u < 0.85 ? members.remove(userId) : members.leave();
    // Ignore errors. The log shows whether the change actually took effect.
    change.catch(() => undefined);
  }

  #react(device: SdkDevice): void {
    const { random } = this.#options;
    const conversation = this.#somewhere(device);
    const timeline = conversation?.timeline('latest');
    const rows = (timeline?.get().rows ?? []).filter((row) => row.is === 'message' && !row.deleted);
    timeline?.close();
    if (conversation === undefined || rows.length === 0) return;
    device.react(conversation, random.pick(rows).key, random.pick(EMOJIS), random.chance(0.7));
  }

  #changeMessage(device: SdkDevice): void {
    const { random, deleted, nowMs } = this.#options;
    const { client } = device;
    if (random.chance(0.4)) return this.#react(device);
    const sent = device.sends.filter(({ is, outcome }) => is === 'message' && outcome !== 'failed');
    if (client === undefined || sent.length === 0) return;
    const { key, conversation: id } = random.pick(sent);
    const conversation = client.conversation(id);
    const timeline = conversation.timeline('latest');
    const row = timeline
      .get()
      .rows.find((one): one is MessageRow => one.is === 'message' && one.key === key);
    timeline.close();
    if (row === undefined || row.deleted || !row.mine) return;
    if (random.chance(0.6)) device.edit(conversation, key, `edited ${++this.#sent}`);
    else
      device.remove(conversation, key, () => {
        if (row.sequence !== undefined)
          deleted.push({ conversation: id, sequence: row.sequence, atMs: nowMs() });
      });
  }

  /** Retries or cancels a failed send, and cancels a pending one. */
  #thinkAgain(device: SdkDevice): void {
    const { random } = this.#options;
    const failed = device.sends.filter(({ outcome }) => outcome === 'failed');
    const open = device.sends.filter(({ outcome }) => outcome === 'open').slice(-10);
    if (failed.length > 0 && random.chance(0.7)) device.retry(random.pick(failed));
    else if (failed.length > 0) device.cancel(random.pick(failed));
    if (open.length > 0) device.cancel(random.pick(open));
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
