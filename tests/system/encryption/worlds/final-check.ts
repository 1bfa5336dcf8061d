/** The check that ends every world. */
import { waitFor } from '../../../../core/testing/wait-for.ts';
import { addDevice } from './account-actions.ts';
import { liftRestrictions } from './chat-actions.ts';
import type { Chat } from './chat-model.ts';
import type { WorldDevice } from './world-device.ts';
import type { World } from './world.ts';

/**
 * A new device of every user reads exactly its history, shows each group's name and sends. Then every device, new or
 * old, must show all of it.
 */
export async function checkWorld(world: World): Promise<void> {
  await liftRestrictions(world);
  const newDevices = new Map<string, WorldDevice>();
  for (const person of world.people)
    newDevices.set(
      person.name,
      await addDevice(world, person, person.recoveryKey ? 'recover' : 'link'),
    );
  for (const chat of world.model.chats) {
    const closed = await isClosed(world, chat);
    const members = world.shuffle([...newDevices].filter(([name]) => chat.members.has(name)));
    for (const [name, device] of members) await world.checkHistory(chat, name, device);
    if (closed) continue;
    for (const [name, device] of members)
      await world.send(chat, await world.getActor(chat, name, device));
  }
  for (const { name, devices } of world.people)
    for (const device of devices) {
      if (!device.isOnline) await device.start();
      for (const chat of world.model.chats)
        if (chat.members.has(name)) await world.checkHistory(chat, name, device);
    }
  for (const chat of world.model.chats) {
    const closed = await isClosed(world, chat);
    // Nobody can send the name to a closed group, or after everyone who had it has left or lost their keys.
    for (const [name, device] of newDevices)
      if (closed ? chat.nameHolders.has(name) : chat.members.has(name) && chat.nameHolders.size > 0)
        await checkName(chat, device);
  }
}

/** A backend's group stays archived if it has lost its owner. */
async function isClosed(world: World, chat: Chat): Promise<boolean> {
  const { closed, archived } = await world.fetchState(chat);
  return closed === true || (archived === true && chat.kind === 'backend');
}

async function checkName({ id, name, label }: Chat, device: WorldDevice): Promise<void> {
  if (name === undefined) return;
  const { info } = device.client.conversation(id);
  await waitFor(
    () => info.get().name === name,
    () => `${device.name} to name ${label} "${name}", not "${info.get().name}"`,
  );
}
