/** Deterministic, scripted simulations of the known fault classes that can affect a single node. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SimRandom } from './sim-random.ts';
import type { ScriptedDevice } from './scripted-device.ts';
import type { SdkDevice } from './sdk-device.ts';
import { createSwarm, type Swarm } from './swarm.ts';
import { Simulation } from './simulation.ts';

const DAY_MS = 24 * 3_600_000;

type Over = Partial<Omit<Swarm, 'node'>> & { readonly limits?: object; readonly node?: object };

/** Creates two users with one device each. They do not do anything unless the script tells them to. */
function quiet(over: Over = {}): Simulation {
  const made = createSwarm(1, new SimRandom(1).fork('swarm'), 0, 1);
  const { limits = {}, node = {}, ...rest } = over;
  const still = {
    users: 2,
    devicesEach: 1,
    sdkShare: 0,
    gateways: 1,
    acts: 0,
    publishBursts: 0,
    faults: [],
  };
  return new Simulation({
    ...made,
    ...still,
    ...rest,
    node: { ...made.node, limits: { ...made.node.limits, ...limits }, ...node },
  });
}

async function ready(simulation: Simulation): Promise<ScriptedDevice> {
  simulation.start();
  await simulation.time.runUntil(20_000, () => simulation.devices.every(({ isReady }) => isReady));
  const [first] = simulation.devices;
  assert.ok(first !== undefined);
  return first;
}

function sendMessages(device: ScriptedDevice, simulation: Simulation, count: number): void {
  for (let i = 0; i < count; i++)
    device.send(`direct:${simulation.users[1]?.userId}`, { message: { text: { body: `m${i}` } } });
}

async function pass(simulation: Simulation, ms: number): Promise<void> {
  await simulation.time.runUntil(simulation.time.nowMs + ms);
}

async function endsSound(simulation: Simulation, rows: number): Promise<void> {
  simulation.faults.heal();
  await simulation.converge();
  const { violations, counts } = await simulation.finish();
  assert.deepEqual(violations, []);
  assert.equal(counts['rows'], rows);
}

describe('single-node scenarios', () => {
  it('a power failure at any step of a flush loses nothing that was acknowledged (R016, R144)', async () => {
    for (let step = 0; step < 24; step++) {
      const world = quiet({ limits: { flushIntervalMs: 60 }, node: { stateMaxMs: 8 } });
      const device = await ready(world);
      sendMessages(device, world, 12);
      await pass(world, 30);
      sendMessages(device, world, 12);
      const { store } = world.node;
      assert.ok(store !== undefined);
      await world.time.runUntil(world.time.nowMs + 500, () => store.flusher?.isRunning === true);
      await pass(world, step * 0.7);
      world.faults.crash('power', 50);
      await endsSound(world, 24);
    }
  });

  it('a phone that switches gateways without notice leaves no connection behind (case 23)', async () => {
    const world = quiet({ gateways: 3 });
    await ready(world);
    const [device] = world.devices;
    for (let move = 0; move < 8; move++) {
      device?.socket?.cut(true);
      device?.disconnect();
      device?.wake();
      await pass(world, 1000);
    }
    const open = world.gateways.map(({ gateway }) => gateway?.connectionCount ?? 0);
    // One connection per device.
    assert.equal(
      open.reduce((sum, count) => sum + count, 0),
      2,
    );
  });

  it('a 31-day clock jump expires nothing, a brief jump leaves no trace, and a lasting one ends a minute after its correction', async () => {
    const world = quiet();
    const device = await ready(world);
    sendMessages(device, world, 3);
    await pass(world, 1000);
    // A clock glitch that lasts half a minute.
    world.node.jumpClock(31 * DAY_MS);
    sendMessages(device, world, 3);
    await pass(world, 30_000);
    world.node.jumpClock(-31 * DAY_MS);
    sendMessages(device, world, 3);
    await pass(world, 1000);
    const slipped = await world.readAll();
    const stamps = slipped.flatMap(({ rows }) => rows.map(({ timeMs }) => timeMs));
    assert.equal(stamps.length, 9);
    assert.ok(Math.max(...stamps) - Math.min(...stamps) < DAY_MS);
    // If a clock jump persists, it is accepted. When the clock is set back, timestamps stop advancing for a while and
    // then become correct again.
    world.node.jumpClock(31 * DAY_MS);
    sendMessages(device, world, 1);
    await pass(world, 70_000);
    sendMessages(device, world, 1);
    await pass(world, 5000);
    world.node.jumpClock(-31 * DAY_MS);
    world.faults.crash('power', 100);
    await pass(world, 5000);
    sendMessages(device, world, 1);
    await pass(world, 70_000);
    sendMessages(device, world, 1);
    await pass(world, 5000);
    const last = (await world.readAll()).flatMap(({ rows }) => rows.map(({ timeMs }) => timeMs));
    const [right = 0, ahead = 0] = [last.pop(), last.at(-1)];
    assert.deepEqual(
      last,
      [...last].sort((a, b) => a - b),
    );
    assert.ok(ahead - (last[0] ?? 0) >= 31 * DAY_MS);
    assert.ok(right - (last[0] ?? 0) < DAY_MS);
    await endsSound(world, 13);
  });

  it('a phone restored from a backup duplicates none of its later messages, and its new messages follow them (case 11)', async () => {
    const world = quiet({ sdkShare: 1 });
    await ready(world);
    const phone = world.sdks[0] as SdkDevice;
    const peer = world.users[1]?.userId ?? '';
    const settled = (): boolean => world.sdks.every((sdk) => sdk.isSettled);
    const talk = async (count: number): Promise<void> => {
      assert.ok(phone.client !== undefined);
      for (let i = 0; i < count; i++) phone.sendText(phone.client.direct(peer), `m${i}`);
      await world.time.runUntil(world.time.nowMs + 20_000, settled);
    };
    await world.time.runUntil(world.time.nowMs + 20_000, settled);
    await talk(5);
    await phone.backup(true);
    await talk(40);
    phone.kill();
    await phone.restore();
    phone.start();
    await world.time.runUntil(world.time.nowMs + 20_000, () => phone.client !== undefined);
    await talk(6);
    await endsSound(world, 51);
  });

  it('a phone that dies before storing the retry of a rejected message shows the message as rejected', async () => {
    const world = quiet({ sdkShare: 1 });
    await ready(world);
    const [phone, owner] = world.sdks as [SdkDevice, SdkDevice];
    const settled = (): boolean => world.sdks.every((sdk) => sdk.isSettled);
    const settle = (): Promise<void> => world.time.runUntil(world.time.nowMs + 20_000, settled);
    await settle();
    assert.ok(phone.client !== undefined && owner.client !== undefined);
    const group = owner.client.createGroup({ name: 'crew', members: [phone.userId] });
    world.people.groups.add(group.id);
    await settle();
    // The phone misses the notification that its user was removed, and keeps sending.
    phone.goOffline(1000);
    const removal = group.members.remove(phone.userId);
    await pass(world, 500);
    await removal;
    phone.sendText(phone.client.conversation(group.id), 'am I still here?');
    await pass(world, 3000);
    const [said] = phone.said;
    assert.equal(said?.reason, 'NOT_A_MEMBER');
    phone.retry(said);
    phone.kill();
    phone.start();
    await settle();
    assert.ok(phone.isSettled, phone.owes);
    await endsSound(world, 2);
  });

  it('the last message of the evening, dropped at a full queue, still arrives without further traffic', async () => {
    const world = quiet({ node: { linkWindowBytes: 8192 } });
    const device = await ready(world);
    const reader = world.devices[1];
    assert.ok(reader !== undefined);
    sendMessages(device, world, 1);
    await pass(world, 2000);
    // Stall the link back to the gateway until it runs out of credit.
    world.gateways[0]?.getLink()?.stallInbound(1500);
    for (let round = 0; round < 20; round++) {
      sendMessages(device, world, 4);
      await pass(world, 60);
    }
    const cursorOf = (): number =>
      Math.max(0, ...[...reader.conversations.values()].map((c) => c.cursor));
    assert.ok(cursorOf() < 81);
    // This wait is much shorter than the five-minute check interval, so the reader can only catch up if it was told
    // that pushes were dropped.
    await pass(world, 20_000);
    assert.equal(cursorOf(), 81);
    await endsSound(world, 81);
  });

  it('a client listing all conversations keeps one that a new message moves between pages', async () => {
    const world = quiet({ users: 26, socketDelayMaxMs: 30 });
    world.start();
    const [reader, ...peers] = world.devices;
    assert.ok(reader !== undefined);
    reader.sleep(10_000);
    const greet = (peer: ScriptedDevice): string =>
      peer.send(`direct:${reader.userId}`, { message: { text: { body: 'hello' } } });
    for (const peer of peers) {
      greet(peer);
      await pass(world, 100);
    }
    await world.time.runUntil(20_000, () => reader.isReady);
    // The 25 conversations span two pages. These five are on the second page at the time that the first page is read.
    for (const peer of peers.slice(0, 5)) {
      greet(peer);
      await pass(world, 15);
    }
    await endsSound(world, 30);
  });
});
