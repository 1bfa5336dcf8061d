/** The gateway side of a Link, for store tests. */
import { type ByteReader, readU53, toDataView } from '../../../core/bytes.ts';
import type { Timers } from '../../../core/clock.ts';
import type { ParleyError } from '../../../core/errors.ts';
import { invariant } from '../../../core/invariant.ts';
import { decodeError } from '../../../core/wire/link-payload.ts';
import { ROUTES_FLAG } from '../../../core/wire/record-flags.ts';
import {
  RECORD,
  type Slab,
  SlabWriter,
  countAt,
  forEachRecord,
  extraAt,
  flagsAt,
  handleAt,
  idAt,
  kindAt,
  payloadAt,
  positionAt,
  requestAt,
  shardAt,
} from '../../../core/wire/record.ts';
import { RowView } from '../../../core/commands/row.ts';
import type { MemoryLink } from '../../../core/testing/memory-link.ts';

/** A record that a gateway received, copied out of its slab. */
export interface ReceivedRecord {
  readonly kind: number;
  readonly flags: number;
  readonly request: number;
  readonly handle: number;
  readonly shard: number;
  readonly count: number;
  readonly extra: number;
  readonly position: number;
  readonly id: Uint8Array;
  readonly payload: Uint8Array;
}

export interface Commit {
  readonly sequence: number;
  readonly queued: number;
  readonly replayed: boolean;
  readonly timeMs: number;
  readonly index: number;
  readonly head: number;
}

/** A fake gateway for the store. Sends commands and routes, and records what it receives. */
export class TestGateway {
  readonly out: SlabWriter;
  readonly link: MemoryLink;
  readonly got: ReceivedRecord[] = [];
  #request = 0;
  isClosed = false;

  constructor(link: MemoryLink, time: Timers) {
    this.link = link;
    this.out = new SlabWriter(
      (slab) => link.send(slab),
      (flush) => time.soon(flush),
    );
    link.listen({
      onSlab: (slab) => forEachRecord(slab, (at) => this.got.push(copyRecordAt(slab, at))),
      onWritable: () => undefined,
      closed: () => {
        this.isClosed = true;
      },
    });
  }

  command(bytes: Uint8Array): number {
    const request = ++this.#request;
    this.out.write({ kind: RECORD.command, request }, bytes);
    return request;
  }

  query(method: number, caller: Uint8Array, payload: Uint8Array): number {
    const request = ++this.#request;
    const bytes = new Uint8Array(32 + payload.length);
    bytes.set(caller);
    bytes.set(payload, 32);
    this.out.write({ kind: RECORD.query, request, extra: method }, bytes);
    return request;
  }

  addRoutes(users: readonly (readonly [handle: number, user: Uint8Array])[], isAll = false): void {
    const payload = new Uint8Array(users.length * 20);
    for (const [i, [handle, user]] of users.entries()) {
      toDataView(payload).setUint32(i * 20, handle, true);
      payload.set(user, i * 20 + 4);
    }
    this.out.write({ kind: RECORD.routes, flags: isAll ? ROUTES_FLAG.all : 0 }, payload);
  }

  removeRoutes(handles: readonly number[]): void {
    this.out.write({ kind: RECORD.unroutes }, new Uint8Array(Uint32Array.from(handles).buffer));
  }

  sendTyping(conversation: Uint8Array, user: Uint8Array, state: number): void {
    const payload = new Uint8Array(17);
    payload.set(user);
    payload[16] = state;
    this.out.write({ kind: RECORD.typing, id: conversation }, payload);
  }

  getRecords(kind: number): ReceivedRecord[] {
    return this.got.filter((record) => record.kind === kind);
  }

  findResponse(request: number): ReceivedRecord | undefined {
    return this.got.find((record) => record.kind <= RECORD.error && record.request === request);
  }

  expectCommit(request: number): Commit {
    const record = this.findResponse(request);
    invariant(record !== undefined, 'test.answered', { request });
    if (record.kind === RECORD.error) throw decodeError(record.payload);
    const view = toDataView(record.payload);
    return {
      sequence: record.position,
      queued: record.count,
      replayed: record.flags === 1,
      timeMs: readU53(view, 0),
      index: readU53(view, 8),
      head: readU53(view, 16),
    };
  }

  expectRejection(request: number): ParleyError {
    const record = this.findResponse(request);
    invariant(record?.kind === RECORD.error, 'test.refused', { request });
    return decodeError(record.payload);
  }
}

/** Extracts the handles and the row from a `row` record. */
export function decodeRowRecord(record: ReceivedRecord): {
  readonly handles: number[];
  readonly row: Uint8Array;
} {
  const view = toDataView(record.payload);
  const count = view.getUint32(0, true);
  const handles = Array.from({ length: count }, (_, i) => view.getUint32(4 + 4 * i, true));
  return { handles, row: record.payload.subarray(4 + 4 * count) };
}

function copyRecordAt(slab: Slab, at: number): ReceivedRecord {
  return {
    kind: kindAt(slab, at),
    flags: flagsAt(slab, at),
    request: requestAt(slab, at),
    handle: handleAt(slab, at),
    shard: shardAt(slab, at),
    count: countAt(slab, at),
    extra: extraAt(slab, at),
    position: positionAt(slab, at),
    id: idAt(slab, at).slice(),
    payload: payloadAt(slab, at).slice(),
  };
}

/** Reads the handles of a pushed record, which identify its recipients. */
export function readHandles(input: ByteReader): number[] {
  return Array.from({ length: input.u32() }, () => input.u32());
}

export function getSequences(gateway: TestGateway): number[] {
  return gateway
    .getRecords(RECORD.row)
    .map((record) => new RowView(decodeRowRecord(record).row).sequence);
}
