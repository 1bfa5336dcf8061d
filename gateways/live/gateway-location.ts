/**
 * Identifies the node and gateway that a connection is on. This is encoded in the connection ID, so clients do not need
 * to know about it, and a gateway can forward a request for another gateway's connection. The ID does not grant access,
 * because each request carries its own token.
 */
import type { Random } from '../../core/clock.ts';
import { decodeId, encodeId, newRawId } from '../../core/ids.ts';
import { BYTE_NODE_ID_MAX } from '../../core/wire/node-ids.ts';

export interface GatewayLocation {
  /** The node number, from 1 to 65,535, or 0 if requests are never forwarded by other gateways. */
  readonly node: number;
  /** The index of the gateway on that node, starting at 0. */
  readonly gateway: number;
}

/** The UUID version for custom formats (RFC 9562 §5.8). */
const PLACED_VERSION = 8;
/** Marks an ID that also holds the high byte of the node number. In other IDs, that byte is random. */
const WIDE_VERSION = 9;
const NODE_HIGH_AT = 13;
const NODE_AT = 14;
const GATEWAY_AT = 15;

export function createConnectionId(
  nowMs: number,
  random: Random,
  { node, gateway }: GatewayLocation,
): string {
  const raw = newRawId(nowMs, (count) => random.bytes(count));
  const isWide = node > BYTE_NODE_ID_MAX;
  raw[6] = ((raw[6] ?? 0) & 15) | ((isWide ? WIDE_VERSION : PLACED_VERSION) << 4);
  if (isWide) raw[NODE_HIGH_AT] = node >>> 8;
  raw[NODE_AT] = node & 255;
  raw[GATEWAY_AT] = gateway;
  return encodeId('con', raw);
}

/** Returns undefined if the ID is invalid. */
export function parseLocation(connectionId: string): GatewayLocation | undefined {
  const raw = decodeId('con', connectionId);
  const version = (raw?.[6] ?? 0) >>> 4;
  if (raw === undefined || (version !== PLACED_VERSION && version !== WIDE_VERSION))
    return undefined;
  const high = version === WIDE_VERSION ? (raw[NODE_HIGH_AT] ?? 0) : 0;
  return { node: (high << 8) | (raw[NODE_AT] ?? 0), gateway: raw[GATEWAY_AT] ?? 0 };
}
