/** The cluster map's format in the log and on Links. */
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { ParleyError, wrapError } from '../../core/errors.ts';
import { KIB, MIB } from '../../core/units.ts';
import {
  formatClusterMap,
  isWideMap,
  parseClusterMap,
  type ClusterMap,
} from '../placement/cluster-map.ts';

/** The first byte of a compressed map. JSON starts with a brace. */
const COMPRESSED = 2;
/** Brotli's window spans the map, so an address that the node list repeats costs little. Higher qualities stall the store. */
const COMPRESSION = { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } };
const JSON_BYTES_MAX = 64 * MIB;
/** Leaves a quarter of the map's log entry for removals and moves, which must never be rejected. */
const GROWN_BYTES_MAX = 192 * KIB;
/** A store sends each version to many nodes. */
const encodings = new WeakMap<ClusterMap, Uint8Array>();

/** Encodes the map as JSON, which is compressed if the map is wide. Do not modify the result. */
export function encodeClusterMap(map: ClusterMap): Uint8Array {
  const known = encodings.get(map);
  if (known !== undefined) return known;
  const json = new TextEncoder().encode(formatClusterMap(map));
  const bytes = isWideMap(map) ? compress(json) : json;
  encodings.set(map, bytes);
  return bytes;
}

/** Throws MALFORMED if the bytes are not a cluster map. */
export function decodeClusterMap(bytes: Uint8Array): ClusterMap {
  return parseClusterMap(bytes[0] === COMPRESSED ? decompress(bytes) : bytes);
}

function decompress(bytes: Uint8Array): Uint8Array {
  try {
    return brotliDecompressSync(bytes.subarray(1), { maxOutputLength: JSON_BYTES_MAX });
  } catch (error) {
    throw wrapError('MALFORMED', 'the compressed cluster map is damaged', error);
  }
}

function compress(json: Uint8Array): Uint8Array {
  const body = brotliCompressSync(json, COMPRESSION);
  const bytes = new Uint8Array(1 + body.length);
  bytes[0] = COMPRESSED;
  bytes.set(body, 1);
  return bytes;
}

/** Throws BAD_FIELD if `next` adds members or text to a map that is nearly too large for its log entry. */
export function assertMapHasRoom(next: ClusterMap, before: ClusterMap): void {
  if (!isWideMap(next) || encodeClusterMap(next).length <= GROWN_BYTES_MAX) return;
  const measure = ({ members }: ClusterMap): number =>
    members.map(({ address, region, zone, host = '' }) => address + region + zone + host).join()
      .length;
  if (measure(next) > measure(before))
    throw new ParleyError(
      'BAD_FIELD',
      `the cluster map is full with ${before.members.length} nodes: give the nodes shorter addresses and labels, or remove nodes`,
    );
}
