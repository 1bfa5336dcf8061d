import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { hex } from '../../core/bytes.ts';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { newRawId, getSlot } from '../../core/ids.ts';
import { encodeError } from '../../core/wire/link-payload.ts';
import type { Link, LinkEvents } from '../../core/wire/link.ts';
import { LEADS_FLAG } from '../../core/wire/record-flags.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import {
  forEachRecord,
  widenHold,
  kindAt,
  payloadAt,
  positionAt,
  RECORD,
  requestAt,
  SlabWriter,
  type Slab,
} from '../../core/wire/record.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Commit } from '../methods/caller.ts';
import type { QueryResponse } from './store-request.ts';
import { Stores } from './stores.ts';

/** A Link whose other end is driven by the test. */
class ManualLink implements Link {
  isWritable = true;
  bytesUnderWay = 0;
  readonly givenBack: Slab[] = [];
  readonly received: { kind: number; request: number; name: string }[] = [];
  #events: LinkEvents | undefined;

  listen(events: LinkEvents): void {
    this.#events = events;
  }
  send(slab: Slab): void {
    forEachRecord(slab, (at) =>
      this.received.push({
        kind: kindAt(slab, at),
        request: requestAt(slab, at),
        name: hex(payloadAt(slab, at).subarray(-16)),
      }),
    );
  }
  recycle(slab: Slab): void {
    this.givenBack.push(slab);
  }
  slab(slab: Slab): void {
    this.#events?.onSlab(slab);
  }
  close(reason?: ParleyError): void {
    this.#events?.closed(reason);
  }
  /** Announces that the store is the leader of KEY's shard in the given term, or that it has stepped down. */
  leads(term: number, isLeading = true): void {
    const writer = new SlabWriter(
      (slab) => this.#events?.onSlab(slab),
      () => undefined,
    );
    const flags = isLeading ? LEADS_FLAG.now : 0;
    writer.begin({ kind: RECORD.leads, shard: getSlot(KEY) % 16, flags, position: term }, 0);
    writer.flush();
  }
  /** Delivers a row from KEY's shard. */
  row(position: number): void {
    const writer = new SlabWriter(
      (slab) => this.#events?.onSlab(slab),
      () => undefined,
    );
    writer.begin({ kind: RECORD.row, shard: getSlot(KEY) % 16, position }, 0);
    writer.flush();
  }
  requests(): number[] {
    return this.received
      .filter(({ kind }) => kind === RECORD.command)
      .map(({ request }) => request);
  }
  answer(request: number, error?: ParleyError): void {
    const writer = new SlabWriter(
      (slab) => this.#events?.onSlab(slab),
      () => undefined,
    );
    if (error === undefined)
      writer.write({ kind: RECORD.commit, request, position: 7 }, new Uint8Array(24));
    else writer.write({ kind: RECORD.error, request }, encodeError(error));
    writer.flush();
  }
}

class Fixture {
  readonly time = new VirtualTime();
  readonly links: ManualLink[] = [];
  readonly connects: boolean[] = [];
  readonly dials: number[] = [];
  readonly rows: number[] = [];
  readonly stores: Stores;
  isReachable = true;

  constructor(stores = 1) {
    this.stores = new Stores({
      connect: Array.from({ length: stores }, () => () => {
        if (!this.isReachable) throw new ParleyError('SHARD_UNAVAILABLE', 'no store');
        const link = new ManualLink();
        this.links.push(link);
        return link;
      }),
      shardCount: 16,
      clock: this.time,
      timers: this.time,
      log: NOOP_LOGGER,
      onPush: (_, at, slab) => this.rows.push(positionAt(slab, at)),
      onSlabDone: () => undefined,
      onDial: (store) => this.dials.push(store),
      onConnected: (_, isFirst) => this.connects.push(isFirst),
    });
    this.stores.start();
  }

  get last(): ManualLink {
    const link = this.links.at(-1);
    assert.ok(link !== undefined);
    return link;
  }

  commands(): number[] {
    return this.last.requests();
  }

  command(key: Uint8Array = KEY): (Commit | ParleyError)[] {
    const outcomes: (Commit | ParleyError)[] = [];
    const bytes = encodeCommand({
      kind: COMMAND_KIND.closeConversation,
      timeMs: 0,
      key,
      caller: CALLER,
    });
    this.stores.command(bytes, (outcome) => outcomes.push(outcome));
    this.time.advanceSync(0);
    return outcomes;
  }

  query(): (QueryResponse | ParleyError)[] {
    const outcomes: (QueryResponse | ParleyError)[] = [];
    this.stores.query(
      { number: 5, key: KEY, user: CALLER, device: CALLER },
      new Uint8Array(0),
      (outcome) => outcomes.push(outcome),
    );
    this.time.advanceSync(0);
    return outcomes;
  }
}

const KEY = newRawId(1);
const CALLER = newRawId(2);

function getReason(outcomes: readonly unknown[]): string {
  assert.equal(outcomes.length, 1);
  const [outcome] = outcomes;
  return outcome instanceof ParleyError ? outcome.reason : 'commit';
}

/** Builds a slab containing these responses, as the store would send it. */
function buildResponseSlab(
  ...payloads: readonly (readonly [request: number, bytes: number])[]
): Slab {
  let shipped: Slab | undefined;
  const writer = new SlabWriter(
    (slab) => (shipped = slab),
    () => undefined,
  );
  for (const [request, bytes] of payloads)
    writer.write({ kind: RECORD.result, request }, new Uint8Array(bytes).fill(request));
  writer.flush();
  assert.ok(shipped !== undefined);
  return shipped;
}

function getResponseBytes([outcome]: readonly (QueryResponse | ParleyError)[]): Uint8Array {
  assert.ok(outcome !== undefined && !(outcome instanceof ParleyError));
  return outcome.bytes;
}

describe('a gateway’s stores', () => {
  it('returns a slab once, after all its large responses have been framed and sent', () => {
    const fixture = new Fixture();
    const [first, second, small] = [fixture.query(), fixture.query(), fixture.query()];
    const slab = buildResponseSlab([1, 20_000], [2, 20_000], [3, 100]);
    fixture.last.slab(slab);
    const whole = [first, second].map((outcome) => getResponseBytes(outcome));
    const [one, two] = whole.map((bytes) => widenHold(bytes, 20));
    assert.ok(one !== undefined && two !== undefined);
    fixture.stores.release(one);
    fixture.stores.release(one);
    // Both are no-ops: a buffer that was wrapped in a frame no longer has an owner, and a copied buffer was never
    // retained.
    for (const bytes of [...whole, getResponseBytes(small)]) fixture.stores.release(bytes);
    assert.deepEqual(fixture.last.givenBack, []);
    fixture.stores.release(two);
    assert.deepEqual(fixture.last.givenBack, [slab]);
    assert.deepEqual(getResponseBytes(small), new Uint8Array(100).fill(3));
  });
  it('does not return a slab that is being read, even if its retained parts are sent meanwhile', () => {
    const fixture = new Fixture();
    const seen: number[] = [];
    const question = { number: 5, key: KEY, user: CALLER, device: CALLER };
    fixture.stores.query(question, new Uint8Array(0), (outcome) => {
      assert.ok(!(outcome instanceof ParleyError));
      fixture.stores.release(widenHold(outcome.bytes, 20) ?? outcome.bytes);
      seen.push(fixture.last.givenBack.length);
    });
    const behind = fixture.query();
    fixture.last.slab(buildResponseSlab([1, 20_000], [2, 100]));
    assert.deepEqual(seen, [0]);
    // The slab is not reused for outgoing requests, because a stale view of it could expose their contents.
    assert.equal(fixture.last.givenBack.length, 1);
    assert.equal(getResponseBytes(behind).length, 100);
  });
  it('reuses incoming slabs, and returns those that it does not need', () => {
    const fixture = new Fixture();
    const sent = Array.from({ length: 70 }, () => buildResponseSlab([99, 8]));
    for (const slab of sent) fixture.last.slab(slab);
    assert.deepEqual(
      fixture.last.givenBack.map((slab) => sent.indexOf(slab)),
      [...sent.keys()].slice(24),
    );
  });
  it('retries a transient error until it gets a response, but not a permanent error', () => {
    const fixture = new Fixture();
    const outcomes = fixture.command();
    fixture.last.answer(1, new ParleyError('NOT_LEADER', 'not here'));
    assert.deepEqual(outcomes, []);
    fixture.time.advanceSync(60);
    assert.deepEqual(fixture.commands(), [1, 1]);
    fixture.last.answer(1);
    assert.equal(getReason(outcomes), 'commit');
    const refused = fixture.command();
    fixture.last.answer(2, new ParleyError('BLOCKED', 'no'));
    assert.equal(getReason(refused), 'BLOCKED');
  });
  it('retries later commands from the same caller and conversation in order behind a retried command', () => {
    const fixture = new Fixture();
    const first = fixture.command();
    const second = fixture.command();
    const elsewhere = fixture.command(newRawId(9));
    fixture.last.answer(1, new ParleyError('SHARD_UNAVAILABLE', 'away'));
    fixture.last.answer(2, new ParleyError('OUT_OF_ORDER', 'no'));
    fixture.last.answer(3, new ParleyError('OUT_OF_ORDER', 'no'));
    assert.equal(getReason(elsewhere), 'OUT_OF_ORDER');
    fixture.time.advanceSync(60);
    assert.deepEqual(fixture.commands(), [1, 2, 3, 1, 2]);
    fixture.last.answer(1);
    fixture.last.answer(2);
    assert.deepEqual([getReason(first), getReason(second)], ['commit', 'commit']);
  });
  it('fails after 10 s with COMMIT_UNKNOWN for a command, DEADLINE for a read, or SHARD_UNAVAILABLE without a store', () => {
    const fixture = new Fixture();
    const command = fixture.command();
    const query = fixture.query();
    fixture.time.advanceSync(9900);
    assert.deepEqual([command, query], [[], []]);
    fixture.time.advanceSync(500);
    assert.deepEqual([getReason(command), getReason(query)], ['COMMIT_UNKNOWN', 'DEADLINE']);
    fixture.isReachable = false;
    fixture.last.close();
    const lost = fixture.query();
    fixture.time.advanceSync(10_500);
    assert.equal(getReason(lost), 'SHARD_UNAVAILABLE');
    fixture.last.answer(1);
    assert.equal(command.length, 1, 'a late answer answers nothing twice');
  });
  it('sends the routes first on a new Link, then all pending requests in order', () => {
    const fixture = new Fixture();
    const first = fixture.command();
    const second = fixture.command();
    fixture.last.close(new ParleyError('SHARD_UNAVAILABLE', 'gone'));
    const third = fixture.command();
    fixture.time.advanceSync(100);
    assert.deepEqual(fixture.connects, [true, false]);
    assert.deepEqual(fixture.commands(), [1, 2, 3]);
    for (const request of [1, 2, 3]) fixture.last.answer(request);
    assert.deepEqual([first, second, third].map(getReason), ['commit', 'commit', 'commit']);
  });
  it('reconnects as quickly after the tenth disconnect as after the first, if the store responded in between', () => {
    const fixture = new Fixture();
    for (let breaks = 1; breaks <= 10; breaks++) {
      fixture.last.answer(99);
      fixture.last.close();
      fixture.time.advanceSync(60);
      assert.equal(fixture.links.length, breaks + 1);
    }
    // Reconnects back off if a store keeps accepting the connection and then dropping it.
    for (let breaks = 0; breaks < 10; breaks++) {
      fixture.last.close();
      fixture.time.advanceSync(60);
    }
    assert.ok(fixture.links.length < 11 + 4);
  });
  it("keeps a group change's ID when resending it, and gives a different change a different ID", () => {
    const fixture = new Fixture();
    fixture.command();
    fixture.command();
    fixture.last.close();
    fixture.time.advanceSync(100);
    const [first, again] = fixture.links.map(({ received }) => received.map(({ name }) => name));
    assert.deepEqual(first, again);
    assert.notEqual(first?.[0], first?.[1]);
  });
  it('rejects writes with OVERLOADED on a Link without credit, and with DRAINING on a stopped Link', () => {
    const fixture = new Fixture();
    fixture.last.isWritable = false;
    assert.equal(getReason(fixture.command()), 'OVERLOADED');
    assert.equal(getReason(fixture.query()), 'OVERLOADED');
    // Fire-and-forget messages are dropped too, because the Link would close if its queue overflowed.
    const before = fixture.last.received.length;
    fixture.stores.typing(KEY, CALLER, true);
    fixture.stores.post(
      encodeCommand({
        kind: COMMAND_KIND.mark,
        timeMs: 0,
        key: KEY,
        caller: CALLER,
        deliveredThrough: 1,
        readThrough: 0,
      }),
    );
    fixture.time.advanceSync(0);
    assert.equal(fixture.last.received.length, before);
    fixture.last.isWritable = true;
    const waiting = fixture.command();
    fixture.stores.stop();
    assert.equal(getReason(waiting), 'DRAINING');
    assert.equal(getReason(fixture.command()), 'DRAINING');
    assert.equal(getReason(fixture.query()), 'DRAINING');
  });

  it('does not let a late message from a deposed leader mask the current leader', () => {
    const fixture = new Fixture(2);
    const [old, now] = fixture.links as [ManualLink, ManualLink];
    now.leads(6);
    old.leads(5);
    old.leads(5, false);
    const outcomes = fixture.command();
    assert.deepEqual(now.requests(), [1]);
    now.answer(1);
    assert.equal(getReason(outcomes), 'commit');
  });
  it('queues a command behind a command for the same shard that is awaiting a retry', () => {
    const fixture = new Fixture();
    fixture.command();
    fixture.last.answer(1, new ParleyError('SHARD_UNAVAILABLE', 'starting'));
    fixture.command();
    fixture.time.advanceSync(60);
    assert.deepEqual(fixture.commands(), [1, 1, 2]);
    fixture.last.answer(1);
    fixture.last.answer(2);
    fixture.command();
    assert.deepEqual(fixture.commands(), [1, 1, 2, 3]);
  });
  it('sends queued commands as soon as there is a leader, and stops queuing new ones', () => {
    const fixture = new Fixture(2);
    const [old, now] = fixture.links as [ManualLink, ManualLink];
    old.leads(5);
    fixture.command();
    old.answer(1, new ParleyError('NOT_LEADER', 'not here'));
    fixture.command();
    now.leads(6);
    fixture.command();
    assert.deepEqual([old.requests(), now.requests()], [[1], [1, 2, 3]]);
  });
  it('ignores a rejection from the previous store for a request that was resent to the next', () => {
    const fixture = new Fixture(2);
    const [old, now] = fixture.links as [ManualLink, ManualLink];
    old.leads(5);
    const outcomes = fixture.command();
    now.leads(6);
    old.answer(1, new ParleyError('OVERLOADED', 'too much'));
    assert.deepEqual(outcomes, []);
    now.answer(1);
    assert.equal(getReason(outcomes), 'commit');
  });

  it('asks for the routes of a store that does not lead a shard yet', () => {
    const { dials, connects } = new Fixture(2);
    assert.deepEqual([dials, connects], [[0, 1], []]);
  });

  it('does not report a dead node as connected until it responds', async () => {
    const fixture = new Fixture(2);
    for (let attempt = 0; attempt < 5; attempt++) {
      fixture.last.close(new ParleyError('SHARD_UNAVAILABLE', 'connection refused'));
      await fixture.time.advance(2000);
    }
    assert.equal(fixture.links.length, 7);
    assert.deepEqual(fixture.connects, []);
    fixture.last.leads(1);
    fixture.last.row(1);
    assert.deepEqual(fixture.connects, [false]);
    assert.deepEqual(fixture.rows, [1]);
  });

  it("does not deliver a stalled store's rows after the next leader's rows", () => {
    const fixture = new Fixture(2);
    const [old, now] = fixture.links as [ManualLink, ManualLink];
    old.leads(5);
    old.row(1);
    now.leads(6);
    now.row(3);
    old.row(2);
    old.leads(5, false);
    now.row(4);
    assert.deepEqual(fixture.rows, [1, 3, 4]);
  });
});
