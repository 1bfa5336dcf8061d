/** Optional projection tables in the PostgreSQL accounts database (services/indexes/projections). */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from '../../../core/observe.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import { Database } from '../../../platform/database/database.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import type { IdentityService } from '../../accounts/identity/contract.ts';
import { ProjectedTables } from './projected-tables.ts';
import { Projector } from './projector.ts';
import { ANONYMOUS_CALLER } from '../../accounts/identity/nobody.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { AdminHandlers } from '../../../platform/service/admin-calls.ts';
import type { BrokerQueries } from '../../../platform/broker-client/broker-queries.ts';

export type ProjectionHandlers = Pick<AdminHandlers, 'getProjections' | 'rebuildProjections'>;

interface ProjectionsOptions {
  readonly target: DatabaseTarget;
  readonly broker: BrokerQueries;
  readonly shards: ShardCount;
  /** Identifies this node within the cluster. */
  readonly holder: string;
  readonly identity: Pick<IdentityService, 'getUsers'>;
  readonly log: Logger;
}

const STOP_MS = 1000;

/** Starts populating the tables as soon as it is constructed. */
export class Projections implements ProjectionHandlers {
  readonly #tables: ProjectedTables;
  readonly #projector: Projector;
  readonly #shards: ShardCount;

  constructor({ target, broker, identity, shards, holder, log }: ProjectionsOptions) {
    // Use a separate pool so that we do not take connections away from the accounts service. The second connection is
    // for operator queries.
    this.#tables = new ProjectedTables(new Database({ target, poolMax: 2 }), holder);
    this.#shards = shards;
    this.#projector = new Projector({
      tables: this.#tables,
      journal: broker.journal,
      getProfiles: (users) => identity.getUsers(ANONYMOUS_CALLER, users),
      shards,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log,
    });
    this.#projector.start();
  }

  /** In-flight work is abandoned after a short wait. The next startup resumes from the cursors. */
  async stop(): Promise<void> {
    await Promise.race([this.#projector.stop(), sleep(STOP_MS, undefined, { ref: false })]);
    await Promise.race([this.#tables.stop(), sleep(STOP_MS, undefined, { ref: false })]);
  }

  readonly getProjections: ProjectionHandlers['getProjections'] = async () => ({
    ...(await this.#tables.status()),
    shards: countShards(this.#shards),
  });

  readonly rebuildProjections: ProjectionHandlers['rebuildProjections'] = async () => ({
    changed: await this.#tables.rebuild(),
  });
}
