/** Keeps automatic push threads from taking the connections that the nodes' other pools need. */
import type { Database } from '../../platform/database/database.ts';
import { readNumber } from '../../platform/database/rows.ts';

/** The manual's allowance for a node without push threads. */
const NODE_CONNECTIONS = 40;
/** Pools shrink when idle, so each node counts with its whole allowance. */
const COUNT_SPARE = {
  name: 'push-spare-connections',
  text: `select floor((current_setting('max_connections')::int - greatest(used, ${NODE_CONNECTIONS} * nodes))::float8 / nodes)::int as spare
    from (select count(*) + current_setting('superuser_reserved_connections')::int as used,
        $1::int as nodes
      from pg_stat_activity where datid is not null) as activity`,
};

/** Returns one node's share, because the nodes of a cluster become busy at the same time. */
export async function countSpareConnections(database: Database, nodes: number): Promise<number> {
  const [row] = await database.query(COUNT_SPARE, [nodes]);
  return row === undefined ? 0 : readNumber(row, 'spare');
}
