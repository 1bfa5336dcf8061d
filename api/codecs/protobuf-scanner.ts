/**
 * Counts the elements of protobuf bytes against a decode budget, without decoding them. Malformed input is left to the
 * decoder to report, so the scanner must keep going wherever a decoder would.
 */
import { WireType } from '@bufbuild/protobuf/wire';
import type { DecodeBudget } from './decode-budget.ts';
import {
  createFieldBudget,
  getCallBudget,
  STRUCT_VALUES_MAX,
  type FieldBudget,
  type MessageBudget,
} from './field-budgets.ts';

/** The field's number takes the place of its ordinal. */
const UNKNOWN = createFieldBudget({ name: '#', kind: 'unknown', itemsMax: -1 });
const UTF8 = new TextDecoder();

export function scanProtobuf(
  bytes: Uint8Array,
  message: MessageBudget,
  budget: DecodeBudget,
): void {
  budget.begin();
  new ProtobufScanner(bytes, budget).scanMessage(message, 0, bytes.length);
}

class ProtobufScanner {
  readonly #bytes: Uint8Array;
  readonly #budget: DecodeBudget;
  #at = 0;

  constructor(bytes: Uint8Array, budget: DecodeBudget) {
    this.#bytes = bytes;
    this.#budget = budget;
  }

  scanMessage(message: MessageBudget, start: number, end: number): void {
    const budget = this.#budget;
    const handle = budget.openMessage(message);
    let method: Uint8Array | undefined;
    let request: readonly [FieldBudget, number, number] | undefined;
    for (this.#at = start; this.#at < end;) {
      const tag = this.#readVarint();
      const length = this.#readLength(tag & 7);
      const from = this.#at;
      const to = from + length;
      if (to > end) break;
      const field = message.byNumber[tag >>> 3];
      if (field === undefined) this.#countUnknown(tag >>> 3);
      else if ((tag & 7) !== 2) this.#count(field, budget.countField(handle, field));
      else if (field.kind === 'numbers' && length > 0) this.#scanPacked(field, handle, to);
      else this.#scanDelimited(field, budget.countField(handle, field), to);
      if (field?.kind === 'method') method = this.#bytes.subarray(from, to);
      if (field?.kind === 'request') request = [field, from, to];
      this.#at = to;
    }
    budget.closeMessage(handle);
    if (request !== undefined) this.#scanRequest(UTF8.decode(method), ...request);
  }

  #scanDelimited(field: FieldBudget, ordinal: number, end: number): void {
    const budget = this.#budget;
    const isEmpty = this.#at === end;
    budget.enter(field, ordinal, isEmpty && field.itemsMax > 1);
    if (field.message !== undefined && !isEmpty) {
      // A value takes two protobuf fields for every two bytes of JSON, at most.
      if (field.kind === 'struct') budget.limitData(2 * STRUCT_VALUES_MAX);
      this.scanMessage(field.message, this.#at, end);
      if (field.kind === 'struct') budget.limitData(Infinity);
    }
    budget.leave();
  }

  #scanPacked(field: FieldBudget, handle: number, end: number): void {
    while (this.#at < end) {
      this.#readVarint();
      this.#count(field, this.#budget.countField(handle, field));
    }
  }

  /** Runs at the end of a call frame, because the method can follow the request. */
  #scanRequest(method: string, field: FieldBudget, start: number, end: number): void {
    const message = getCallBudget(method);
    if (message === undefined) return;
    this.#budget.enter(field, 1, false);
    this.scanMessage(message, start, end);
    this.#budget.leave();
  }

  #countUnknown(number: number): void {
    if (!this.#budget.skipsUnknown) this.#count(UNKNOWN, number);
  }

  #count(field: FieldBudget, ordinal: number): void {
    this.#budget.enter(field, ordinal, false);
    this.#budget.leave();
  }

  /** Returns the number of bytes that remain of the field. The content of a group counts as fields of its parent. */
  #readLength(wire: WireType): number {
    if (wire === WireType.LengthDelimited) return this.#readVarint();
    if (wire === WireType.Varint) this.#readVarint();
    if (wire === WireType.Bit64) return 8;
    return wire === WireType.Bit32 ? 4 : 0;
  }

  /** Returns the low 32 bits, as the decoder does. */
  #readVarint(): number {
    let value = 0;
    for (let i = 0; ; i++) {
      const byte = this.#bytes[this.#at++] ?? 0;
      if (i < 5) value |= (byte & 127) << (7 * i);
      if (byte < 128) return value >>> 0;
    }
  }
}
