/** Optional projection tables in the PostgreSQL accounts database (services/indexes/projections). */
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import type { IdentityService } from '../../accounts/identity/identity.ts';
import { ProjectedTables } from './projected-tables.ts';
import { Projector } from './projector.ts';
import { ANONYMOUS_CALLER } from '../../accounts/identity/nobody.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { AdminHandlers } from '../../../platform/service/admin-calls.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';

interface ProjectionsOptions extends ServiceOptions {
  readonly identity: Pick<IdentityService, 'getUsers'>;
}

export class Projections {
  readonly #tables: ProjectedTables;
  readonly #projector: Projector;
  readonly #shards: ShardCount;

  constructor({ database, broker, identity, shards, isCutOff, worker, log }: ProjectionsOptions) {
    this.#tables = new ProjectedTables(database, worker);
    this.#shards = shards;
    this.#projector = new Projector({
      tables: this.#tables,
      journal: broker.journal,
      getProfiles: (users) => identity.getUsers(ANONYMOUS_CALLER, users),
      shards,
      isCutOff,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log,
    });
  }

  start(): void {
    this.#projector.start();
  }

  /** In-flight work is abandoned after a short wait. The next startup resumes from the cursors. */
  stop(): Promise<void> {
    return this.#projector.stop();
  }

  readonly metrics = (): [] => [];

  readonly getProjections: AdminHandlers['getProjections'] = async () => ({
    ...(await this.#tables.status()),
    shards: countShards(this.#shards),
  });

  readonly rebuildProjections: AdminHandlers['rebuildProjections'] = async () => ({
    changed: await this.#tables.rebuild(),
  });
}
