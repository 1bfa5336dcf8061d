import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { SimRandom } from './sim-random.ts';
import { DeviceCalls } from './device-calls.ts';
import { DeviceConversations } from './device-conversations.ts';
import { VirtualTime } from './virtual-time.ts';
import type { Json } from './wire.ts';

const GROUP = 'cnv_group';
const EPOCH = 1_800_000_000;

describe('a scripted device’s known conversations', () => {
  it('a group first seen in a gap is read from the point where the user joined it', () => {
    const broken: string[] = [];
    const requests: Json[] = [];
    const time = new VirtualTime().createScope('device');
    const line = {
      isReady: true,
      reader: 'ana#1',
      send: () => undefined,
      request: (frame: Json) => requests.push(frame),
    };
    const calls = new DeviceCalls(time, line);
    const known = new DeviceConversations(
      {
        name: 'ana',
        userId: 'usr_ana',
        token: '',
        time,
        random: new SimRandom(1),
        world: {
          nowMs: () => 0,
          open: () => undefined,
          events: [],
          reportViolation: (what) => broken.push(what),
        },
      },
      line,
      calls,
    );
    const assertRequested = (method: string, request: Json): void =>
      assert.deepEqual(requests.at(-1), { call: { method, request } });
    const cursor = (sequence: number): Json => ({
      conversationId: GROUP,
      cursor: { epoch: EPOCH, sequence },
      limit: 50,
    });
    known.gap({ scope: 'conversation', conversationId: GROUP, from: 15, head: 15, epoch: EPOCH });
    assertRequested('Messages.ListRows', cursor(0));
    calls.onRejection(1, 'CURSOR_TRUNCATED');
    assertRequested('Conversations.Get', { conversationId: GROUP });
    const me = { role: 'member', historyFrom: 14 };
    calls.onResponse(2, { conversationId: GROUP, epoch: EPOCH, head: 15, me });
    assertRequested('Messages.ListRows', cursor(13));
    calls.onResponse(3, { rows: [{ sequence: 14 }, { sequence: 15 }], head: 15 });
    assert.equal(known.byId.get(GROUP)?.cursor, 15);
    assert.deepEqual(broken, []);
  });
});
