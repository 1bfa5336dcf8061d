import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { decodeCommand } from '../../../core/commands/command-codec.ts';
import { encodeId, newRawId } from '../../../core/ids.ts';
import {
  createCaller,
  createRowEvent,
  SCRIPT_EPOCH,
  ScriptedProtocol,
} from '../../testing/scripted-protocol.ts';
import { ID } from '../../testing/one-conversation.ts';
import { MarkerCoalescer } from './marker-coalescer.ts';

describe('client protocol: read and delivery markers', () => {
  const report = (sequence: number, over: object = {}): object => ({
    receipt: { delivered: [{ conversationId: ID, epoch: SCRIPT_EPOCH, sequence, ...over }] },
  });
  it('are coalesced to the highest one every 200 ms, or every 2 s in large groups', () => {
    const script = new ScriptedProtocol().connect();
    for (const sequence of [1, 2, 5, 3]) script.frame(report(sequence));
    assert.equal(script.count('mark'), 1);
    script.advance(201);
    assert.equal(script.count('mark'), 2);
    const marks = script.effects.flatMap((one) =>
      one.is === 'mark' ? [decodeCommand(one.command)] : [],
    );
    assert.deepEqual(
      marks.map((one) => 'deliveredThrough' in one && one.deliveredThrough),
      [1, 5],
    );
    script.large.add(ID);
    script.advance(3000);
    script.frame(report(6));
    script.frame(report(7));
    script.advance(1000);
    assert.equal(script.count('mark'), 3);
    script.advance(1100);
    assert.equal(script.count('mark'), 4);
  });
  it('are not delayed when the first read follows a delivery', () => {
    const script = new ScriptedProtocol().connect();
    script.frame(report(3));
    for (const sequence of [1, 2, 3])
      script.frame({ receipt: { read: [{ conversationId: ID, epoch: SCRIPT_EPOCH, sequence }] } });
    assert.equal(script.count('mark'), 2);
  });
  it('are resent after a gap and after five minutes, so that a lost marker is recovered', () => {
    const caller = createCaller(newRawId(1), 9_000_000);
    const script = new ScriptedProtocol({ pingIntervalMs: 9_000_000 }, caller).connect();
    script.frame(report(5));
    script.protocol.resync(script.nowMs);
    script.frame({ ping: {} });
    assert.equal(script.count('mark'), 2);
    // The gateway's timer wheel fires slightly late.
    script.nowMs += 360_090;
    script.protocol.tick(script.nowMs);
    script.frame({ ping: {} });
    assert.equal(script.count('mark'), 3);
    script.advance(700_000);
    assert.equal(script.count('mark'), 3);
  });
  it('are resent at a different time for each user, so that a busy store does not reject them again', () => {
    const times = new Set<number>();
    for (let user = 1; user <= 20; user++) {
      const id = new Uint8Array(16).fill(1);
      id[14] = 11 * user;
      const caller = createCaller(id, 9_000_000);
      const script = new ScriptedProtocol({ pingIntervalMs: 9_000_000 }, caller).connect();
      const fromMs = script.nowMs;
      script.frame(report(5));
      while (script.count('mark') < 2) {
        script.advance(1000);
        assert.ok(script.nowMs - fromMs <= 361_000);
      }
      assert.ok(script.nowMs - fromMs >= 300_000);
      times.add(script.nowMs - fromMs);
    }
    assert.ok(times.size >= 10, `${times.size} times`);
  });
  const connect = (): ScriptedProtocol =>
    new ScriptedProtocol(
      { pingIntervalMs: 9_000_000 },
      createCaller(new Uint8Array(16), 9_000_000),
    ).connect();
  const confirm = (script: ScriptedProtocol, deliveredThrough: number, id = ID): void =>
    script.protocol.confirmMarkers(id, { deliveredThrough, readThrough: 0 }, script.nowMs);
  const resumeFeed = (script: ScriptedProtocol): void => {
    script.protocol.onFeedResumed();
    script.frame({ ping: {} });
  };
  it('are resent only until a receipt covers them', () => {
    const script = connect();
    script.frame(report(5));
    confirm(script, 4);
    resumeFeed(script);
    assert.equal(script.count('mark'), 2);
    confirm(script, 5);
    resumeFeed(script);
    script.advance(700_000);
    assert.equal(script.count('mark'), 2);
  });
  it('are dropped if another device has confirmed them, even while they are queued', () => {
    const script = connect();
    confirm(script, 3);
    script.frame(report(3));
    assert.equal(script.count('mark'), 0);
    for (const sequence of [4, 5]) script.frame(report(sequence));
    confirm(script, 5);
    script.advance(700_000);
    assert.equal(script.count('mark'), 1);
  });
  it('are not resent while they may be in flight, but in the next round', () => {
    const script = connect();
    script.frame(report(1));
    confirm(script, 1);
    script.advance(299_900);
    script.frame(report(2));
    script.advance(1000);
    assert.equal(script.count('mark'), 2);
    script.advance(301_000);
    assert.equal(script.count('mark'), 3);
  });
  it('keep their last resend while the shard is unavailable', () => {
    const script = connect();
    for (const shard of [0, 1, 2, 3]) script.unavailableShards.add(shard);
    script.frame(report(5));
    script.advance(700_000);
    const lost = script.count('mark');
    script.unavailableShards.clear();
    resumeFeed(script);
    assert.equal(script.count('mark'), lost + 1);
  });
  it('carry a lost read along with the next delivery', () => {
    const script = connect();
    script.frame({ receipt: { read: [{ conversationId: ID, sequence: 4 }] } });
    script.take('mark');
    script.advance(1000);
    script.frame(report(5));
    assert.partialDeepStrictEqual(decodeCommand(script.take('mark').command), {
      deliveredThrough: 5,
      readThrough: 4,
    });
  });
  it('stay tracked while they are unconfirmed, however many conversations follow', () => {
    const script = connect();
    script.frame(report(5));
    script.advance(1000);
    for (let i = 0; i < 2000; i++) confirm(script, 1, encodeId('cnv', newRawId(i)));
    resumeFeed(script);
    assert.equal(script.count('mark'), 2);
  });
  it('leave no state once they are confirmed and idle', () => {
    const markers = new MarkerCoalescer();
    const id = new Uint8Array(16);
    const mark = { conversation: id, conversationId: ID, deliveredThrough: 1, readThrough: 1 };
    markers.recordRow('never reported', 1, 2000, 0);
    markers.offer(mark, id, 200, 0);
    markers.dropIdle(20_000);
    assert.equal(markers.getUnconfirmed(id).length, 1);
    markers.confirm(ID, mark, 20_000);
    markers.dropIdle(29_999);
    assert.equal(markers.isEmpty, false);
    markers.dropIdle(30_000);
    assert.equal(markers.isEmpty, true);
    markers.confirm(ID, mark, 40_000);
    assert.ok(markers.offer(mark, id, 200, 40_000), 'a repeated read carries the privacy setting');
  });
  it('are forgotten by an idle connection at its next ping', () => {
    const script = new ScriptedProtocol({ pingIntervalMs: 25_000 }).connect();
    confirm(script, 3);
    for (let i = 0; i < 60; i++) {
      script.advance(1000);
      script.frame({ pong: {} });
    }
    script.frame(report(3));
    assert.equal(script.count('mark'), 1);
  });

  describe('in a group', () => {
    const deliver = (script: ScriptedProtocol, sequence: number): void => {
      const hold = { fromMs: script.nowMs, untilMs: script.nowMs + 2000 };
      script.protocol.deliver(
        createRowEvent({ conversationId: ID, sequence, hold, device: newRawId(7) }),
      );
    };
    const receiveFirst = (connectedMs = 5000): ScriptedProtocol => {
      const script = connect();
      script.advance(connectedMs);
      deliver(script, 1);
      return script;
    };
    it('wait for a read, which replaces the delivery at once', () => {
      for (const isLarge of [false, true]) {
        const script = receiveFirst();
        if (isLarge) script.large.add(ID);
        script.frame(report(1));
        script.advance(700);
        deliver(script, 2);
        script.frame(report(2));
        script.frame({ receipt: { read: [{ conversationId: ID, sequence: 1 }] } });
        assert.partialDeepStrictEqual(decodeCommand(script.take('mark').command), {
          deliveredThrough: 2,
          readThrough: 1,
        });
        script.advance(9000);
        assert.equal(script.count('mark'), 0);
      }
    });
    it('wait two seconds from the first row, however many follow', () => {
      const script = receiveFirst();
      script.advance(1000);
      script.frame(report(1));
      script.advance(999);
      deliver(script, 2);
      script.frame(report(2));
      assert.equal(script.count('mark'), 0);
      script.advance(1);
      assert.equal(script.count('mark'), 1);
    });
    it('do not wait if they cover an older row, whose push is nearly due', () => {
      for (const sequence of [1, 2]) {
        const script = receiveFirst();
        script.advance(4000);
        deliver(script, 2);
        script.frame(report(sequence));
        assert.equal(script.count('mark'), 1);
      }
    });
    it('wait again long after a row that the client never reported', () => {
      const script = receiveFirst();
      script.nowMs += 10_000;
      deliver(script, 2);
      script.frame(report(2));
      assert.equal(script.count('mark'), 0);
    });
    it('do not wait on a new connection, where they may cover missed rows', () => {
      const script = receiveFirst(4999);
      script.frame(report(1));
      assert.equal(script.count('mark'), 1);
    });
    const endings: Record<string, (script: ScriptedProtocol) => void> = {
      bye: (script) => script.frame({ bye: {} }),
      'a disconnect': ({ protocol }) => protocol.onDisconnect(),
      'a close by the server': ({ protocol }) => protocol.close('REPLACED'),
      'a drain': ({ protocol, nowMs }) => protocol.drain(30_000, nowMs),
      'a gap': ({ protocol, nowMs }) => protocol.resync(nowMs),
    };
    for (const [name, end] of Object.entries(endings))
      it(`stop waiting after ${name}`, () => {
        const script = receiveFirst();
        script.frame(report(1));
        assert.equal(script.count('mark'), 0);
        script.run(() => end(script));
        script.advance(0);
        assert.equal(script.count('mark'), 1);
      });
  });

  it('are ignored for another epoch and rejected if invalid, and read implies delivered', () => {
    const script = new ScriptedProtocol().connect();
    script.frame(report(3, { epoch: 5 }));
    assert.equal(script.count('mark'), 0);
    const bad = script.request(report(-1));
    assert.ok(bad?.error !== undefined && !(bad.error instanceof Uint8Array));
    assert.equal(bad.error.reason, 'BAD_FIELD');
    script.frame({ receipt: { read: [{ conversationId: ID, sequence: 4 }] } });
    const command = decodeCommand(script.take('mark').command);
    assert.ok('deliveredThrough' in command);
    assert.deepEqual([command.deliveredThrough, command.readThrough], [4, 4]);
  });
});
