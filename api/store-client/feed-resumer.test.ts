import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TestGateway } from '../../broker/runtime/testing/test-gateway.ts';
import { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { QUERY } from '../../core/wire/query.ts';
import { LEADS_FLAG, RESUME_FLAG, RESUMED_FLAG } from '../../core/wire/record-flags.ts';
import { positionAt, RECORD, type RecordHeader } from '../../core/wire/record.ts';
import { MemoryLink } from '../../core/testing/memory-link.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { FeedResumer } from './feed-resumer.ts';
import { Stores } from './stores.ts';

const ID = new Uint8Array(16);

/** A gateway with one shard and two stores that the test drives. */
class ResumerFixture {
  readonly time = new VirtualTime();
  readonly events: string[] = [];
  readonly #stores: Stores;
  /** The stores' ends of the Links. */
  readonly #ends: TestGateway[] = [];
  #term = 0;

  constructor() {
    const { time, events } = this;
    this.#stores = new Stores({
      connect: [0, 1].map((store) => () => {
        const [ours, theirs] = MemoryLink.createPair(time);
        this.#ends[store] = new TestGateway(theirs, time);
        return ours;
      }),
      shardCount: 1,
      clock: time,
      timers: time,
      log: NOOP_LOGGER,
      feeds: new FeedResumer({
        shardCount: 1,
        epoch: 1,
        hasUsers: () => true,
        onResumed: () => events.push('resumed'),
      }),
      onPush: (kind, at, slab) =>
        events.push(kind === RECORD.resync ? 'resync' : `push ${positionAt(slab, at)}`),
      onSlabDone: () => undefined,
      onConnected: () => undefined,
    });
    this.#stores.start();
  }

  async send(store: number, ...headers: readonly RecordHeader[]): Promise<void> {
    for (const header of headers) this.#ends[store]?.out.begin(header, 0);
    await this.time.settle();
  }

  /** Announces the store as the leader, and returns the position and flags that the gateway resumes from. */
  async lead(store: number): Promise<number[]> {
    const position = ++this.#term;
    await this.send(store, { kind: RECORD.leads, flags: LEADS_FLAG.now, position });
    const request = this.#ends[store]?.getRecords(RECORD.resume).at(-1);
    return request === undefined ? [] : [request.position, request.flags];
  }

  /** Responds to the latest request of this kind, or to an earlier one. */
  respond(store: number, kind: number, header: RecordHeader, at = -1): Promise<void> {
    const request = this.#ends[store]?.getRecords(kind).at(at)?.request ?? 0;
    return this.send(store, { ...header, request });
  }

  begin(store: number, at = -1): Promise<void> {
    const header = { kind: RECORD.resumed, flags: RESUMED_FLAG.begin };
    return this.respond(store, RECORD.resume, header, at);
  }

  end(store: number): Promise<void> {
    return this.respond(store, RECORD.resume, { kind: RECORD.resumed, flags: RESUMED_FLAG.end });
  }

  async check(): Promise<void> {
    const header = { number: QUERY['Link.Changed'], key: ID, user: ID, device: ID };
    this.#stores.query(header, ID, (outcome) =>
      this.events.push(outcome instanceof ParleyError ? outcome.reason : `result ${outcome.index}`),
    );
    await this.time.settle();
  }
}

function createRow(index: number): RecordHeader {
  return { kind: RECORD.row, handle: index, position: index };
}

async function createLiveFixture(): Promise<ResumerFixture> {
  const fixture = new ResumerFixture();
  assert.deepEqual(await fixture.lead(0), [0, 0]);
  await fixture.begin(0);
  await fixture.send(0, { kind: RECORD.progress, position: 5 });
  await fixture.end(0);
  fixture.events.length = 0;
  return fixture;
}

describe("a gateway's feeds", () => {
  it("resume after the last row, so that the new leader replaces the old leader's late rows", async () => {
    const fixture = await createLiveFixture();
    await fixture.send(0, createRow(7));
    assert.deepEqual(await fixture.lead(1), [6, RESUME_FLAG.hasNextRow]);
    await fixture.send(0, createRow(8), { kind: RECORD.resync });
    await fixture.send(1, { kind: RECORD.resync }, createRow(9));
    await fixture.begin(1);
    await fixture.send(1, createRow(8), createRow(9));
    await fixture.end(1);
    assert.deepEqual(fixture.events, ['push 7', 'push 8', 'push 9', 'resumed']);
  });

  it('ignore the replay for a superseded request', async () => {
    const fixture = await createLiveFixture();
    await fixture.lead(1);
    assert.deepEqual(await fixture.lead(1), [5, 0]);
    for (const at of [-2, -1]) {
      await fixture.begin(1, at);
      await fixture.send(1, createRow(6));
    }
    assert.deepEqual(fixture.events, ['push 6']);
  });

  it("are never overtaken by the old leader's result for a check", async () => {
    const fixture = await createLiveFixture();
    await fixture.check();
    await fixture.lead(1);
    await fixture.respond(0, RECORD.query, { kind: RECORD.result, position: 8 });
    await fixture.begin(1);
    await fixture.send(1, createRow(8));
    await fixture.end(1);
    await fixture.respond(1, RECORD.query, { kind: RECORD.result, position: 9 });
    assert.deepEqual(fixture.events, ['push 8', 'resumed', 'result 9']);
  });

  it('cause a check to be repeated if a leader stepped down while the check was in flight', async () => {
    const fixture = await createLiveFixture();
    await fixture.check();
    await fixture.send(0, { kind: RECORD.leads });
    await fixture.respond(0, RECORD.query, { kind: RECORD.result, position: 8 });
    await fixture.lead(1);
    await fixture.end(1);
    await fixture.respond(1, RECORD.query, { kind: RECORD.result, position: 9 });
    assert.deepEqual(fixture.events, ['resumed', 'result 9']);
  });
});
