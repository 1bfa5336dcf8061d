import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { mock } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import { afterEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, encodeId, getSlot } from '../../core/ids.ts';
import { getCodec } from '../../proto/codec.ts';
import { ReadResponseSchema } from '../../proto/gen/parley/broker/v1/broker_pb.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import type { RowPage } from './read-rows.ts';
import { Subscriptions } from './subscribe.ts';

const EPOCH = 7;
const SHARDS = 16;
const RAW = new Uint8Array(16).fill(0x83);

type ReadCallback = (outcome: ParleyError | RowPage) => void;

/** A subscriber that lets the test decide when each read completes. */
class ScriptedSubscriber extends EventEmitter {
  readonly responses: {
    rows?: { rows: { sequence: number }[] };
    caughtUp?: boolean;
    positions?: object[];
  }[] = [];
  readonly reads: { readonly from: number | undefined; readonly answer: ReadCallback }[] = [];
  readonly subscriptions: Subscriptions;
  readonly request: object;
  cancelled = false;
  hasRoom = true;
  readonly metadata: Metadata;

  constructor(conversations: object[], headers: Record<string, string> = {}) {
    super();
    this.metadata = Metadata.fromHttp2Headers(headers);
    this.request = { conversations };
    const stores = { subscribe: () => undefined, shardCount: SHARDS } as unknown as Stores;
    this.subscriptions = new Subscriptions(stores, (_target, { cursor }, answer) => {
      this.reads.push({ from: (cursor as RowPage['cursor'])?.sequence, answer });
    });
    const target = { conversationKey: '', application: 0, withIds: false };
    this.subscriptions.open(this as never, (one) => ({
      ...one,
      ...target,
      raw: decodeId('cnv', one.conversationId) ?? assert.fail(),
    }));
  }

  write(response: object): boolean {
    this.responses.push(response);
    return this.hasRoom;
  }

  push(head: number): void {
    this.subscriptions.onPush(RAW, head);
  }

  /** Completes the oldest pending read with the state of the log as of `head`. */
  log(head: number): void {
    const read = this.reads.shift();
    assert.ok(read !== undefined, 'nothing is being read');
    const { from: after = 0 } = read;
    const sequences = Array.from({ length: Math.max(0, head - after) }, (_, i) => i);
    const bytes = getCodec(ReadResponseSchema).encode({
      rows: sequences.map((i) => ({ sequence: after + i + 1 })),
      cursor: { epoch: EPOCH, sequence: Math.max(head, after) },
      head,
    });
    read.answer(getCodec(ReadResponseSchema).decode(bytes));
  }

  unknown(): void {
    this.reads.shift()?.answer(new ParleyError('CONVERSATION_UNKNOWN', 'there is none', {}));
  }

  get rows(): number[] {
    return this.responses.flatMap(({ rows }) => rows?.rows.map(({ sequence }) => sequence) ?? []);
  }

  get isCaughtUp(): boolean {
    return this.responses.some(({ caughtUp }) => caughtUp === true);
  }
}

const conversationId = encodeId('cnv', RAW);
const requestFrom = (sequence: number): object => ({
  conversationId,
  cursor: { epoch: EPOCH, sequence },
});

const OTHER_RAW = Uint8Array.from(RAW, (byte, i) => (i === 0 ? byte : 0x84));
const otherId = encodeId('cnv', OTHER_RAW);
const positionOf = (id: string, epoch: number, sequence: number): object => ({
  conversationId: id,
  conversationKey: '',
  cursor: { epoch, sequence },
});

describe('the position of a service subscription', () => {
  it('arrives with caughtUp for a quiet conversation, and for one that does not exist', () => {
    const script = new ScriptedSubscriber([{ conversationId }, { conversationId: otherId }]);
    script.log(4);
    script.unknown();
    const positions = [positionOf(conversationId, EPOCH, 4), positionOf(otherId, 0, 0)];
    assert.deepEqual(script.responses, [{ caughtUp: true, positions }]);
  });

  it('arrives once with the first response, while another conversation delays caughtUp', () => {
    const script = new ScriptedSubscriber([{ conversationId: otherId }, { conversationId }]);
    script.reads.shift();
    script.log(4);
    for (const head of [5, 6]) {
      script.push(head);
      script.log(head);
    }
    assert.deepEqual(
      script.responses.map(({ positions }) => positions),
      [[positionOf(conversationId, EPOCH, 4)], undefined],
    );
  });

  it('arrives with a gap', () => {
    const script = new ScriptedSubscriber([requestFrom(9)]);
    const details = { epoch: EPOCH + 1, first: 1 };
    script.reads.shift()?.answer(new ParleyError('CURSOR_TRUNCATED', 'restored', details));
    assert.deepEqual(script.responses[0]?.positions, [positionOf(conversationId, EPOCH + 1, 0)]);
  });
});

describe('a service subscription during a failover', () => {
  afterEach(() => mock.reset());
  const followBoth = (): ScriptedSubscriber => {
    const other = { ...requestFrom(2), conversationId: otherId };
    const script = new ScriptedSubscriber([requestFrom(4), other]);
    script.log(4);
    script.log(2);
    return script;
  };
  const listReads = ({ reads }: ScriptedSubscriber): unknown[] => reads.map(({ from }) => from);

  it('delivers a row whose push was missed while a read was in flight', () => {
    for (const finishRead of ['log', 'unknown'] as const) {
      const script = new ScriptedSubscriber([requestFrom(0)]);
      script.subscriptions.resync();
      script[finishRead](0);
      script.log(1);
      assert.deepEqual([script.rows, script.reads], [[1], []]);
    }
  });

  it('rereads only the conversations of the shard that changed its leader', () => {
    const script = followBoth();
    script.subscriptions.resync(getSlot(RAW) % SHARDS);
    assert.deepEqual(listReads(script), [4]);
    script.subscriptions.resync();
    assert.deepEqual(listReads(script), [4, 2]);
  });

  it('reads only the conversations with new rows when a full stream drains', () => {
    const script = followBoth();
    script.hasRoom = false;
    script.push(5);
    script.log(5);
    script.push(6);
    assert.deepEqual(listReads(script), []);
    script.emit('drain');
    assert.deepEqual(listReads(script), [5]);
  });

  it('sends no page without rows unless the subscriber requests early positions', () => {
    mock.timers.enable({ apis: ['setTimeout'] });
    const script = new ScriptedSubscriber([{ conversationId: otherId }, { conversationId }]);
    script.reads.shift();
    script.log(4);
    mock.timers.runAll();
    assert.deepEqual(script.responses, []);
  });

  it('sends the positions of quiet conversations on request while another shard has no leader', () => {
    mock.timers.enable({ apis: ['setTimeout'] });
    const script = new ScriptedSubscriber([{ conversationId: otherId }, { conversationId }], {
      'parley-positions': 'early',
    });
    script.reads.shift();
    script.log(4);
    mock.timers.runAll();
    assert.deepEqual(
      script.responses.map(({ rows, positions }) => [rows?.rows, positions]),
      [[[], [positionOf(conversationId, EPOCH, 4)]]],
    );
  });

  it('keeps one retry for an unavailable conversation', () => {
    mock.timers.enable({ apis: ['setTimeout'] });
    const script = new ScriptedSubscriber([requestFrom(4)]);
    script.reads.shift()?.answer(new ParleyError('SHARD_UNAVAILABLE', 'no leader'));
    script.subscriptions.resync();
    assert.deepEqual(listReads(script), []);
    mock.timers.runAll();
    script.log(5);
    assert.deepEqual([script.rows, script.reads], [[5], []]);
  });
});

describe('a service subscription', () => {
  it('checks a conversation that it cannot reach only once per push', () => {
    const script = new ScriptedSubscriber([requestFrom(0)]);
    script.unknown();
    script.push(5);
    script.unknown();
    assert.deepEqual([script.reads, script.responses], [[], [{ caughtUp: true }]]);
  });

  it('reads from its cursor, reports once that it has caught up, and follows pushes', () => {
    const script = new ScriptedSubscriber([requestFrom(2)]);
    script.log(4);
    assert.deepEqual(script.rows, [3, 4]);
    assert.ok(script.isCaughtUp);
    script.push(5);
    script.log(5);
    assert.deepEqual(script.rows, [3, 4, 5]);
    assert.equal(script.responses.filter(({ caughtUp }) => caughtUp).length, 1);
  });

  it('emits an error, because a destroyed stream never ends for its caller', () => {
    const script = new ScriptedSubscriber([requestFrom(1)]);
    const rejections: Error[] = [];
    script.on('error', (error: Error) => rejections.push(error));
    script.reads[0]?.answer(new ParleyError('SCOPE_REQUIRED', 'not yours', {}));
    assert.match(rejections[0]?.message ?? '', /not yours/);
    assert.equal(script.subscriptions.count, 0);
  });

  it('treats sequence 0 without an epoch as the first row, not as an invalid cursor', () => {
    const script = new ScriptedSubscriber([{ conversationId, cursor: { sequence: 0 } }]);
    assert.equal(script.reads[0]?.from, undefined);
    script.log(2);
    assert.deepEqual(script.rows, [1, 2]);
  });

  it('delivers a row that is pushed while an empty page is being read', () => {
    const script = new ScriptedSubscriber([requestFrom(4)]);
    script.push(5);
    script.log(4);
    script.log(5);
    assert.deepEqual(script.rows, [5]);
    assert.equal(script.reads.length, 0);
  });

  it('does not let an empty conversation keep others from catching up', () => {
    const script = new ScriptedSubscriber([{ conversationId }]);
    script.unknown();
    assert.ok(script.isCaughtUp);
    script.push(1);
    script.log(1);
    assert.deepEqual(script.rows, [1]);
  });

  it('reads a conversation’s first row that was pushed while the conversation was still unknown', () => {
    const script = new ScriptedSubscriber([{ conversationId }]);
    script.push(1);
    script.unknown();
    script.log(1);
    assert.deepEqual(script.rows, [1]);
  });
  it('follows nothing if the caller disconnected before the subscription started', () => {
    const script = new ScriptedSubscriber([{ conversationId: encodeId('cnv', RAW) }]);
    assert.equal(script.subscriptions.count, 1);
    script.emit('cancelled');
    assert.equal(script.subscriptions.count, 0);
    script.cancelled = true;
    script.subscriptions.open(script as never, () => assert.fail());
    assert.equal(script.subscriptions.count, 0);
  });
});
