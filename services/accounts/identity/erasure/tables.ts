/** Declares the tables of erasures and legal holds. */
import { durable } from '../../../../platform/service/tables.ts';

export const ERASURE_TABLES = {
  erasures: durable('custom', 'administration', 'retained'),
  holds: durable('custom', 'administration', 'retained'),
  // Without these rows, a shard would never learn that its last hold was released. After a restore, each row names an
  // earlier epoch, so the server sends the holds to its shard again.
  hold_shards: durable('keepNewest', 'administration', 'noUserIds'),
};
