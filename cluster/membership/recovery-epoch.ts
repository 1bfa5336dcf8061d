/**
 * Chooses the epoch of a recovery. Survivors recover without contacting each other, and each computes which survivor
 * begins each shard. If their cluster maps or arguments differed, two of them could begin the same shard and accept
 * different messages for it. The value of --epoch therefore consists of the epoch and a checksum of that assignment,
 * and a survivor that computes another assignment rejects the value before it changes anything.
 */
import { createHash } from 'node:crypto';
import { ParleyError } from '../../core/errors.ts';
import { MAP_FILE } from '../../platform/data-directory/map-cache.ts';

interface EpochOptions {
  readonly old: number;
  /** The value of --epoch, which contains only digits. */
  readonly given: string | undefined;
  readonly nowMs: number;
  /** True if several nodes must agree on the same epoch. */
  readonly isShared: boolean;
  /** True if an earlier run of this command was interrupted, possibly just before it finished. */
  readonly isBegun: boolean;
  /** The node that begins each shard, indexed by shard number. */
  readonly beginners: readonly number[];
  /** Undefined if the assignment was computed from the configured node list. */
  readonly mapVersion: number | undefined;
}

/**
 * How far an operator-supplied epoch may be from the current time. This catches typos and epochs left over from an
 * earlier recovery.
 */
const EPOCH_GOOD_S = 24 * 3600;
const EPOCH_DIGITS = 10;
const CHECKSUM_DIGITS = 10;

/**
 * Epochs are derived from the clock, because the same backup may be restored twice and the new epoch must be one that
 * devices have never seen.
 */
export function chooseEpoch(options: EpochOptions): number {
  const { old, given, nowMs, isShared, isBegun, beginners, mapVersion } = options;
  const fresh = Math.max(Math.floor(nowMs / 1000), old + 1);
  if (given === undefined && !isShared) return fresh;
  const epoch = Number(given?.slice(0, EPOCH_DIGITS));
  if (epoch === old && !isBegun)
    throw new ParleyError('BAD_FIELD', `this node has already started epoch ${old}: nothing to do`);
  const isUsable = epoch === old || (epoch > old && Math.abs(epoch - fresh) <= EPOCH_GOOD_S);
  const checksum = computeChecksum(beginners);
  const givenChecksum = given?.slice(EPOCH_DIGITS) ?? '';
  const source = mapVersion === undefined ? 'no cluster map' : `cluster map version ${mapVersion}`;
  // An epoch without its checksum would skip the comparison of the survivors' maps.
  const lacksChecksum = givenChecksum === '' && isShared && mapVersion !== undefined;
  if (!isUsable || lacksChecksum) {
    const proposed = String(isUsable ? epoch : fresh).padStart(EPOCH_DIGITS, '0');
    throw new ParleyError(
      'BAD_FIELD',
      `all surviving nodes must use the same new epoch, unique to this recovery: add --epoch ${proposed}${checksum} here and on the others. Each shard continues from one of them, so they should be nodes that were last running together. This node has ${source}: first run the command without --epoch on the others, and copy the newest ${MAP_FILE} to any that report an older version`,
    );
  }
  if (givenChecksum !== '' && givenChecksum !== checksum)
    throw new ParleyError(
      'BAD_FIELD',
      `this node (${source}) assigns the shards differently than the node that proposed this --epoch, so two nodes could continue the same shard. Nothing was changed: check the value, use the same --survivors, --assign and node list on every node, and copy ${MAP_FILE} from that node's data directory. If no node has been recovered yet, copy the newest map to all survivors instead, and request a new epoch`,
    );
  return epoch;
}

function computeChecksum(beginners: readonly number[]): string {
  const hash = createHash('sha256').update(beginners.join()).digest().readUIntBE(0, 6);
  return String(hash % 10 ** CHECKSUM_DIGITS).padStart(CHECKSUM_DIGITS, '0');
}
