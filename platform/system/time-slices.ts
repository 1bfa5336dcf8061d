/** Splits the long steps of a call into slices, between which the main thread serves other callers. */
import { performance } from 'node:perf_hooks';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import type { DescMessage, Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import { computeRequestCost, computeResponseCost } from '../../api/admission/work-budget.ts';
import { countDecodedElements } from '../../api/codecs/decode-request.ts';
import { INLINE_BYTES_MAX } from '../../api/codecs/server-methods.ts';
import { getCodec, type Codec, type Plain } from '../../proto/codec.ts';
import { getWorkContext } from '../system/work-context.ts';
import { KIB } from '../../core/units.ts';

interface ChunkOptions {
  /** The pauses of a call's last long step can take all of its remaining time. */
  readonly isLastStep?: boolean;
  /** The chunk size while nobody else uses the node. */
  readonly aloneItemsMax?: number;
}

const SLICE_MS = 2;
/** A slice is longer only if a single item is very large. */
const LONG_SLICE_MS = 5;
/** A longer slice means that the process was descheduled. */
const SLICE_MS_MAX = 25;
/** With the default budget, a pause is four times as long as its slice. */
const COST_PER_MS = 32 * KIB;
/** A call has several steps, so one step's pauses take only part of its remaining time. */
const STEP_SHARE = 0.5;
const CHUNK_COST = 96 * KIB;
/** Each chunk waits for the disk and the indexer, so larger chunks are faster. This still bounds the delay for a caller who arrives. */
const ALONE_CHUNK_COST = 1024 * KIB;
const FIRST_CHUNK_ITEMS = 4;
export const CHUNK_ITEMS_MAX = 64;

/** The cost of decoding each item that `decodeInSlices` returned, which predicts the cost of processing it. */
const itemCosts = new WeakMap<object, number>();

/** Lets other work run. `stepsLeft` is the number of similar pauses that are still to come. */
export function pauseAfter(cost: number, stepsLeft: number): Promise<void> {
  return getWorkContext().pacer?.pause(cost, STEP_SHARE / stepsLeft) ?? setImmediate();
}

export async function mapInSlices<T, R>(items: readonly T[], map: (item: T) => R): Promise<R[]> {
  const results: R[] = [];
  let [startMs, first] = [performance.now(), 0];
  for (const [i, item] of items.entries()) {
    results.push(map(item));
    const sliceMs = Math.min(performance.now() - startMs, SLICE_MS_MAX);
    if (sliceMs < SLICE_MS || (i === items.length - 1 && sliceMs < LONG_SLICE_MS)) continue;
    const { pacer, isAlone } = getWorkContext();
    if (pacer === undefined && isAlone?.() !== true && sliceMs > LONG_SLICE_MS)
      await sleep(2 * sliceMs);
    else await pauseAfter(sliceMs * COST_PER_MS, (items.length - first) / (i + 1 - first));
    [startMs, first] = [performance.now(), i + 1];
  }
  return results;
}

/**
 * Processes one chunk at a time. The cost of an item can depend on stored data, so the chunk size adapts to it. A batch
 * speeds up to meet its deadline, unless it costs more than a full budget: hurrying that much work would delay others.
 */
export async function mapChunks<T, R>(
  items: readonly T[],
  map: (chunk: readonly T[]) => Promise<Iterable<R>>,
  { isLastStep = false, aloneItemsMax = CHUNK_ITEMS_MAX }: ChunkOptions = {},
): Promise<R[]> {
  const { pacer, isAlone } = getWorkContext();
  const results: R[] = [];
  const timeShare = isLastStep ? 1 : STEP_SHARE;
  let size = pacer === undefined ? CHUNK_ITEMS_MAX : FIRST_CHUNK_ITEMS;
  for (let at = 0, total = 0; at < items.length;) {
    const { chunk, decodeCost } =
      isAlone?.() === true
        ? takeChunk(items.slice(at, at + aloneItemsMax), ALONE_CHUNK_COST)
        : takeChunk(items.slice(at, at + size), CHUNK_COST);
    const before = pacer?.spent ?? 0;
    results.push(...(await map(chunk)));
    at += chunk.length;
    if (at === items.length) break;
    if (pacer === undefined) {
      // A chunk whose items all fail never waits for I/O.
      await setImmediate();
      continue;
    }
    const cost = decodeCost + pacer.spent - before;
    size = Math.min(CHUNK_ITEMS_MAX, 4 * size, Math.ceil((chunk.length * CHUNK_COST) / cost));
    total += cost;
    if (isLastStep && (total / at) * items.length > pacer.capacity) await pacer.pauseInFull(cost);
    else
      await pacer.pause(cost, timeShare * Math.min(STEP_SHARE, chunk.length / (items.length - at)));
  }
  return results;
}

/** Decodes bytes that are known to be valid, and reports the cost. */
export async function decodeInSlices<T>(
  codec: Codec<T>,
  bytes: Uint8Array,
  charge?: (cost: number) => void,
): Promise<Plain<T>> {
  let elements = 0;
  const decode = (type: DescMessage, part: Uint8Array): object => {
    const before = countDecodedElements();
    const decoded = toCodec(type).decodeResponse(part);
    const count = countDecodedElements() - before;
    elements += count;
    if (part !== bytes) itemCosts.set(decoded, computeRequestCost(part.length, count));
    return decoded;
  };
  const isSmall = bytes.length <= INLINE_BYTES_MAX;
  // Pages that arrive together would otherwise run their first slices without a pause between them.
  if (!isSmall) await pauseAfter(Math.min(bytes.length, SLICE_MS_MAX * COST_PER_MS), 1);
  const message = isSmall ? decode(codec.descriptor, bytes) : codec.openResponse(bytes);
  for (const { jsonName, message: type } of isSmall ? [] : codec.descriptor.fields) {
    if (type === undefined) continue;
    const value: unknown = Reflect.get(message, jsonName);
    if (value instanceof Uint8Array) Reflect.set(message, jsonName, decode(type, value));
    else if (Array.isArray(value))
      Reflect.set(
        message,
        jsonName,
        await mapInSlices(value, (item: Uint8Array) => decode(type, item)),
      );
  }
  charge?.(computeResponseCost(bytes.length, elements));
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- every nested message is now decoded
  return message as Plain<T>;
}

export async function encodeInSlices(codec: Codec<Message>, message: object): Promise<Uint8Array> {
  const lists: Record<string, Uint8Array[]> = {};
  for (const { jsonName, message: type } of codec.descriptor.fields) {
    const value: unknown = Reflect.get(message, jsonName);
    if (type !== undefined && Array.isArray(value))
      lists[jsonName] = await mapInSlices(value, (item: object) => toCodec(type).encode(item));
  }
  return codec.encode({ ...message, ...lists });
}

/** Large items can follow small ones, so the previous chunk does not predict their cost. */
function takeChunk<T>(
  candidates: readonly T[],
  costMax: number,
): { chunk: T[]; decodeCost: number } {
  const taken = { chunk: [] as T[], decodeCost: 0 };
  for (const item of candidates) {
    if (taken.decodeCost >= costMax) break;
    taken.chunk.push(item);
    taken.decodeCost += item instanceof Object ? (itemCosts.get(item) ?? 0) : 0;
  }
  return taken;
}

function toCodec(type: DescMessage): Codec<Message> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `Message` stands for the field's own type
  return getCodec(type as GenMessage<Message>);
}
