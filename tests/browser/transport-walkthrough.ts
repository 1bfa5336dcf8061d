/** A short version of the walkthrough for users whose network blocks WebSockets. */
import assert from 'node:assert/strict';
import type { RequestTransport } from '../harness/peers/faulty-proxy.ts';
import type { TestUser } from './browser-fixture.ts';
import {
  goOnline,
  type Device,
  uniqueUsername,
  openFromList,
  openDirect,
  waitForReady,
  send,
  signUp,
  waitForRows,
} from './user-actions.ts';
import { assertSameRows, createGroup, getWatchedStates, watchStates } from './walkthrough-steps.ts';

const PATHS = {
  'long-poll': '/v1/session:poll',
  connect: '/parley.client.v1.SessionService/Stream',
} as const;

interface WalkthroughOptions {
  readonly transport: RequestTransport;
  readonly newDevice: () => Promise<Device>;
  /** Runs while both users are sending messages. */
  readonly whileSending?: () => Promise<void>;
}

/**
 * Two users find each other, chat, go offline and reconnect. Each message must appear exactly once, and in the same
 * order for both users.
 */
export async function runTransportWalkthrough({
  transport,
  newDevice,
  whileSending,
}: WalkthroughOptions): Promise<void> {
  const join = async (stem: string, name: string): Promise<TestUser> => {
    const device = await newDevice();
    device.proxy.allowTransports([transport]);
    const username = uniqueUsername(stem);
    return { device, name, username, page: await signUp(device, username, name) };
  };
  const ana = await join('ana', `Ana ${transport}`);
  const bo = await join('bo', `Bo ${transport}`);
  await openDirect(ana.page, bo.username);
  await watchStates(ana.page);
  await send(ana.page, 'ana asks');
  await waitForRows(ana.page, ([row]) => row?.state === 'DELIVERED', { what: 'not delivered' });
  await openFromList(bo.page, ana.name);
  await waitForRows(ana.page, ([row]) => row?.state === 'READ', { what: 'not read' });
  assert.deepEqual(await getWatchedStates(ana.page), ['SENDING', 'SENT', 'DELIVERED', 'READ']);

  await createGroup(ana.page, `Crew ${transport}`, [bo.username]);
  await openFromList(bo.page, `Crew ${transport}`);
  const sent: string[] = [];
  const sendText = async (user: TestUser, text: string): Promise<void> => {
    await send(user.page, text);
    sent.push(text);
  };
  await sendText(ana, 'ana first');
  await waitForRows(bo.page, (rows) => rows.some((row) => row.text === 'ana first'));
  const happening = whileSending?.();
  bo.device.proxy.disconnect();
  for (let i = 0; i < 3; i++) {
    await sendText(bo, `bo alone ${i}`);
    await sendText(ana, `ana meanwhile ${i}`);
  }
  await goOnline(bo.device);
  await assertSameRows([ana, bo], sent);
  await happening;

  // After a reload, the client starts with the transport that worked and does not try any others.
  const { proxy } = bo.device;
  const before = proxy.countRequests(PATHS[transport]);
  const others = countOtherCalls(proxy, transport);
  await bo.page.reload();
  await waitForReady(bo.page);
  await sendText(ana, 'ana last');
  await assertSameRows([ana, bo], sent);
  assert.ok(proxy.countRequests(PATHS[transport]) > before);
  assert.equal(countOtherCalls(proxy, transport), others);
  assert.equal(proxy.liveConnections, 0);
}

function countOtherCalls(proxy: Device['proxy'], transport: RequestTransport): number {
  return transport === 'connect'
    ? proxy.countRequests('/v1/session:open')
    : proxy.countRequests('/parley.client.v1.SessionService/Stream');
}
