// @gate
/** Deterministic, scripted simulations of the known fault classes that can affect a single node. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SimRandom } from './sim-random.ts';
import type { ScriptedDevice } from './scripted-device.ts';
import type { SdkDevice } from './sdk-device.ts';
import { createSwarm, type Swarm } from './swarm.ts';
import { Simulation } from './simulation.ts';

const DAY_MS = 24 * 3_600_000;

type Overrides = Partial<Omit<Swarm, 'node'>> & {
  readonly limits?: object;
  readonly node?: object;
};

/** Creates two users with one device each. They do not do anything unless the script tells them to. */
function createIdleSimulation(over: Overrides = {}): Simulation {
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

async function startUntilReady(simulation: Simulation): Promise<ScriptedDevice> {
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

async function advanceTime(simulation: Simulation, ms: number): Promise<void> {
  await simulation.time.runUntil(simulation.time.nowMs + ms);
}

async function assertCleanFinish(simulation: Simulation, rows: number): Promise<void> {
  simulation.faults.heal();
  await simulation.converge();
  const { violations, counts } = await simulation.finish();
  assert.deepEqual(violations, []);
  assert.equal(counts['rows'], rows);
}

describe('single-node scenarios', () => {
  it('a power failure at any step of a flush loses nothing that was acknowledged (R016, R144)', async () => {
    for (let step = 0; step < 24; step++) {
      const sim = createIdleSimulation({
        limits: { flushIntervalMs: 60 },
        node: { stateMaxMs: 8 },
      });
      const device = await startUntilReady(sim);
      sendMessages(device, sim, 12);
      await advanceTime(sim, 30);
      sendMessages(device, sim, 12);
      const { store } = sim.node;
      assert.ok(store !== undefined);
      await sim.time.runUntil(sim.time.nowMs + 500, () => store.flusher?.isRunning === true);
      await advanceTime(sim, step * 0.7);
      sim.faults.crash('power', 50);
      await assertCleanFinish(sim, 24);
    }
  });

  it('a phone that switches gateways without notice leaves no connection behind (case 23)', async () => {
    const sim = createIdleSimulation({ gateways: 3 });
    await startUntilReady(sim);
    const [device] = sim.devices;
    for (let move = 0; move < 8; move++) {
      device?.socket?.cut(true);
      device?.disconnect();
      device?.wake();
      await advanceTime(sim, 1000);
    }
    const open = sim.gateways.map(({ gateway }) => gateway?.connectionCount ?? 0);
    // One connection per device.
    assert.equal(
      open.reduce((sum, count) => sum + count, 0),
      2,
    );
  });

  it('a 31-day clock jump expires nothing, a brief jump leaves no trace, and a lasting one ends a minute after its correction', async () => {
    const sim = createIdleSimulation();
    const device = await startUntilReady(sim);
    sendMessages(device, sim, 3);
    await advanceTime(sim, 1000);
    // A clock glitch that lasts half a minute.
    sim.node.jumpClock(31 * DAY_MS);
    sendMessages(device, sim, 3);
    await advanceTime(sim, 30_000);
    sim.node.jumpClock(-31 * DAY_MS);
    sendMessages(device, sim, 3);
    await advanceTime(sim, 1000);
    const slipped = await sim.readAll();
    const stamps = slipped.flatMap(({ rows }) => rows.map(({ timeMs }) => timeMs));
    assert.equal(stamps.length, 9);
    assert.ok(Math.max(...stamps) - Math.min(...stamps) < DAY_MS);
    // If a clock jump persists, it is accepted. When the clock is set back, timestamps stop advancing for a while and
    // then become correct again.
    sim.node.jumpClock(31 * DAY_MS);
    sendMessages(device, sim, 1);
    await advanceTime(sim, 70_000);
    sendMessages(device, sim, 1);
    await advanceTime(sim, 5000);
    sim.node.jumpClock(-31 * DAY_MS);
    sim.faults.crash('power', 100);
    await advanceTime(sim, 5000);
    sendMessages(device, sim, 1);
    await advanceTime(sim, 70_000);
    sendMessages(device, sim, 1);
    await advanceTime(sim, 5000);
    const last = (await sim.readAll()).flatMap(({ rows }) => rows.map(({ timeMs }) => timeMs));
    const [right = 0, ahead = 0] = [last.pop(), last.at(-1)];
    assert.deepEqual(
      last,
      [...last].sort((a, b) => a - b),
    );
    assert.ok(ahead - (last[0] ?? 0) >= 31 * DAY_MS);
    assert.ok(right - (last[0] ?? 0) < DAY_MS);
    await assertCleanFinish(sim, 13);
  });

  it('a phone restored from a backup duplicates none of its later messages, and its new messages follow them (case 11)', async () => {
    const sim = createIdleSimulation({ sdkShare: 1 });
    await startUntilReady(sim);
    const phone = sim.sdks[0] as SdkDevice;
    const peer = sim.users[1]?.userId ?? '';
    const settled = (): boolean => sim.sdks.every((sdk) => sdk.isSettled);
    const sendTexts = async (count: number): Promise<void> => {
      assert.ok(phone.client !== undefined);
      for (let i = 0; i < count; i++) phone.sendText(phone.client.direct(peer), `m${i}`);
      await sim.time.runUntil(sim.time.nowMs + 20_000, settled);
    };
    await sim.time.runUntil(sim.time.nowMs + 20_000, settled);
    await sendTexts(5);
    await phone.backup(true);
    await sendTexts(40);
    phone.kill();
    await phone.restore();
    phone.start();
    await sim.time.runUntil(sim.time.nowMs + 20_000, () => phone.client !== undefined);
    await sendTexts(6);
    await assertCleanFinish(sim, 51);
  });

  it('a phone that dies before storing the retry of a rejected message shows the message as rejected', async () => {
    const sim = createIdleSimulation({ sdkShare: 1 });
    await startUntilReady(sim);
    const [phone, owner] = sim.sdks as [SdkDevice, SdkDevice];
    const settled = (): boolean => sim.sdks.every((sdk) => sdk.isSettled);
    const settle = (): Promise<void> => sim.time.runUntil(sim.time.nowMs + 20_000, settled);
    await settle();
    assert.ok(phone.client !== undefined && owner.client !== undefined);
    const group = owner.client.createGroup({ name: 'crew', members: [phone.userId] });
    sim.people.groups.add(group.id);
    await settle();
    // The phone misses the notification that its user was removed, and keeps sending.
    phone.goOffline(1000);
    const removal = group.members.remove(phone.userId);
    await advanceTime(sim, 500);
    await removal;
    phone.sendText(phone.client.conversation(group.id), 'am I still here?');
    await advanceTime(sim, 3000);
    const [tracked] = phone.sends;
    assert.equal(tracked?.reason, 'NOT_A_MEMBER');
    phone.retry(tracked);
    phone.kill();
    phone.start();
    await settle();
    assert.ok(phone.isSettled, phone.owes);
    await assertCleanFinish(sim, 2);
  });

  it('the last message of the evening, dropped at a full queue, still arrives without further traffic', async () => {
    const sim = createIdleSimulation({ node: { linkWindowBytes: 8192 } });
    const device = await startUntilReady(sim);
    const reader = sim.devices[1];
    assert.ok(reader !== undefined);
    sendMessages(device, sim, 1);
    await advanceTime(sim, 2000);
    // Stall the link back to the gateway until it runs out of credit.
    sim.gateways[0]?.getLink()?.stallInbound(1500);
    for (let round = 0; round < 20; round++) {
      sendMessages(device, sim, 4);
      await advanceTime(sim, 60);
    }
    const getCursor = (): number =>
      Math.max(0, ...[...reader.conversations.values()].map((c) => c.cursor));
    assert.ok(getCursor() < 81);
    // This wait is much shorter than the five-minute check interval, so the reader can only catch up if it was
    // notified that pushes were dropped.
    await advanceTime(sim, 20_000);
    assert.equal(getCursor(), 81);
    await assertCleanFinish(sim, 81);
  });

  it('a client listing all conversations keeps one that a new message moves between pages', async () => {
    const sim = createIdleSimulation({ users: 26, socketDelayMaxMs: 30 });
    sim.start();
    const [reader, ...peers] = sim.devices;
    assert.ok(reader !== undefined);
    reader.sleep(10_000);
    const greet = (peer: ScriptedDevice): string =>
      peer.send(`direct:${reader.userId}`, { message: { text: { body: 'hello' } } });
    for (const peer of peers) {
      greet(peer);
      await advanceTime(sim, 100);
    }
    await sim.time.runUntil(20_000, () => reader.isReady);
    // The 25 conversations span two pages. These five are on the second page at the time that the first page is read.
    for (const peer of peers.slice(0, 5)) {
      greet(peer);
      await advanceTime(sim, 15);
    }
    await assertCleanFinish(sim, 30);
  });
});
