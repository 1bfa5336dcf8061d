import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { decodeCommand } from '../../../core/command-codec.ts';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { createCaller, SCRIPT_EPOCH, ScriptedProtocol } from '../../testing/scripted-protocol.ts';
import { ID } from '../../testing/one-conversation.ts';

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
