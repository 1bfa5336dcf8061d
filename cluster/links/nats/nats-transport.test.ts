import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { Slab } from '../../../core/wire/record.ts';
import { encodeControl } from '../framed-link.ts';
import { NatsTransport, type Bus, type DirectTransport } from './nats-transport.ts';

const SMALL = 16;
const LARGE = 200;
const ignore = (): void => undefined;
const allocateSlab = (bytes: number): Slab => new Slab(new ArrayBuffer((bytes + 15) & ~7));

/** One end of a Link. Its output waits in two queues until the test passes it on. */
class End {
  readonly direct: Buffer[] = [];
  readonly published: [subject: string, message: Buffer][] = [];
  readonly received: number[] = [];
  readonly bus: Bus & { inbox: string };
  readonly transport: NatsTransport;
  sent = 0;
  isClosed = false;
  #arrived: (slab: Slab, bytes: number) => void = ignore;

  constructor(node: number, peer: number) {
    this.bus = {
      ...{ node, inbox: 'aa', transports: new Map(), counts: { frames: 0, gaps: 0 } },
      hasRoom: (bytes) => bytes < LARGE,
      publish: (subject, message) => {
        if (this.bus.inbox !== '') this.published.push([subject, Buffer.from(message)]);
      },
    };
    const direct: DirectTransport = {
      ...{ allocateSlab, end: ignore, recycle: ignore },
      keepalive: { onSent: ignore, onReceived: ignore },
      write: (frame) => void this.direct.push(frame),
      listen: (arrived) => void (this.#arrived = arrived),
    };
    this.transport = new NatsTransport(
      direct,
      { bus: this.bus, peer },
      () => void (this.isClosed = true),
    );
    this.transport.listen((slab) => void this.received.push(slab.words[1] ?? -1));
  }

  send(bytes: number): void {
    const frame = Buffer.alloc(bytes);
    frame.writeUInt32LE(bytes);
    frame.writeUInt32LE(this.sent++, 4);
    this.transport.write(frame);
  }

  readDirect(from: End, count = Infinity): void {
    for (const frame of from.direct.splice(0, count)) {
      const slab = allocateSlab(frame.length);
      slab.bytes.set(frame);
      this.#arrived(slab, frame.length);
    }
  }

  readNats(from: End, count = Infinity): void {
    for (const message of from.published.splice(0, count)) this.transport.onMessage(...message);
  }
}

function settle(a: End, b: End, { isPartitioned = false } = {}): void {
  for (let round = 0; round < 5; round++)
    for (const [to, from] of [
      [a, b],
      [b, a],
    ] as const) {
      if (isPartitioned) from.published.length = 0;
      to.readDirect(from);
      to.readNats(from);
      to.transport.tick();
    }
}

function connect(): [End, End] {
  const [a, b] = [new End(1, 2), new End(2, 1)];
  settle(a, b);
  assert.ok(a.transport.usesNats && b.transport.usesNats);
  return [a, b];
}

type Step = (a: End, b: End) => unknown;
const HARMLESS: Step[] = [
  (a) => a.send(SMALL),
  (a) => a.send(LARGE),
  (a) => a.transport.announcePosition(),
  (a) => a.published.reverse(),
  (a) => a.published.push(...a.published.slice(0, 1)),
  (a, b) => b.readDirect(a, 1),
  (a, b) => b.readNats(a, 1),
  (a, b) => a.readDirect(b),
];
const HARMFUL: Step[] = [(a) => a.published.pop(), toggleNats, (_, b) => toggleNats(b)];

function toggleNats({ bus, transport }: End): void {
  bus.inbox = bus.inbox === '' ? 'bb' : '';
  transport.offerInbox();
}

async function checkSteps(choices: Step[], check: (a: End, b: End) => void): Promise<void> {
  const property = fc.property(
    fc.array(fc.constantFrom(...choices), { size: 'medium' }),
    (steps) => {
      const [a, b] = connect();
      for (const step of steps) step(a, b);
      a.transport.announcePosition();
      settle(a, b);
      assert.deepEqual(b.received, [...b.received.keys()]);
      assert.equal(b.isClosed, b.received.length < a.sent);
      check(a, b);
    },
  );
  await fc.assert(property, { numRuns: 300 });
}

describe('NatsTransport', () => {
  it('delivers every frame once and in order, however the two paths interleave', () =>
    checkSteps(HARMLESS, (a, b) => assert.equal(b.received.length, a.sent)));

  it('delivers nothing after a lost frame, and closes only then', () =>
    checkSteps([...HARMLESS, ...HARMFUL], (a) => assert.ok(!a.isClosed)));

  it('sends directly until messages reach the peer', () => {
    const [a, b] = [new End(1, 2), new End(2, 1)];
    settle(a, b, { isPartitioned: true });
    a.send(SMALL);
    settle(a, b);
    a.send(SMALL);
    settle(a, b);
    assert.deepEqual([b.received, b.bus.counts.frames], [[0, 1], 1]);
  });

  it('ignores a message from another node', () => {
    const [a, b] = connect();
    a.send(SMALL);
    for (const [, message] of a.published) b.transport.onMessage('parley.2.aa.3', message);
    assert.deepEqual(b.received, []);
    b.readNats(a);
    assert.deepEqual(b.received, [0]);
  });

  it('survives any control frame, and publishes only to the peer', async () => {
    const frames = fc.array(fc.tuple(fc.nat(9), fc.uint8Array({ maxLength: 20, size: 'max' })));
    await fc.assert(
      fc.property(frames, (all) => {
        const [a, b] = connect();
        a.direct.push(...all.map(([kind, rest]) => Buffer.concat([encodeControl(kind), rest])));
        b.readDirect(a);
        for (const [subject] of b.published) assert.match(subject, /^parley\.1\.[\da-f]+\.2$/);
      }),
    );
  });
});
