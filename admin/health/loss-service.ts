/** The admin.v1 handlers behind the `losses` check and `parley accept-loss`. */
import { ParleyError, fieldError } from '../../core/errors.ts';
import { decodeUuid, parseId } from '../../core/ids.ts';
import type { AdminHandlers } from '../../platform/service/admin-calls.ts';
import { acceptLosses } from '../../services/recovery/inventory/losses.ts';
import type { LossWatch } from '../../services/recovery/losses/loss-watch.ts';
import { describeFailedCheck } from './checks.ts';
import { collectLosses, fetchCluster, type FactSources } from './collect-facts.ts';
import { ACCEPTED_IDS_MAX } from './contract.ts';
import { withDeadline } from '../../platform/system/deadline.ts';

export interface LossSources {
  /** Returns undefined on a node without the accounts database. */
  readonly losses?: () => LossWatch | undefined;
}

const CHECK_MS = 10_000;

export class LossService {
  readonly #sources: FactSources & LossSources;

  constructor(sources: FactSources & LossSources) {
    this.#sources = sources;
  }

  readonly list: AdminHandlers['listLosses'] = async ({ peers, routine }) => {
    const sources = this.#sources;
    if (peers.length === 0)
      return collectLosses(sources, (await fetchCluster(sources)).nodes, routine);
    const watch = sources.losses?.();
    if (watch === undefined) return {};
    const nodes = sources.membership.nodes.filter((node) => peers.includes(node));
    const report = await withDeadline(watch.check(nodes, routine), CHECK_MS);
    return {
      ...report,
      unchecked: report.unchecked.map(({ node, what }) => describeFailedCheck(node, what)),
    };
  };

  readonly accept: AdminHandlers['acceptLosses'] = async ({ lossIds, mediaIds }) => {
    if (Math.max(lossIds.length, mediaIds.length) > ACCEPTED_IDS_MAX)
      throw new ParleyError(
        'BAD_FIELD',
        `a call accepts at most ${ACCEPTED_IDS_MAX} losses and files: split the list`,
      );
    for (const id of lossIds) assertUuid(id, 'lossIds');
    for (const id of mediaIds) parseId('med', id, 'mediaIds');
    const database = this.#requireWatch().requireDatabase();
    const { splits = [] } = await this.list({ peers: [], routine: false });
    if (splits.length > 0)
      throw new ParleyError(
        'BAD_FIELD',
        'nothing was accepted, because the nodes do not all use the same database and file store: run "parley doctor"',
      );
    await acceptLosses(database, { lossIds, mediaIds });
    return {};
  };

  readonly readProbe: AdminHandlers['readStoreProbe'] = async ({ store, value }) => {
    assertUuid(value, 'value');
    const probe = this.#requireWatch().getProbe(store);
    if (probe !== undefined) return { found: await probe.has(value) };
    throw fieldError('store', 'this node does not use that store');
  };

  #requireWatch(): LossWatch {
    const watch = this.#sources.losses?.();
    if (watch !== undefined) return watch;
    throw new ParleyError('BAD_FIELD', 'this node has no accounts database: use a gateway node');
  }
}

function assertUuid(text: string, field: string): void {
  if (decodeUuid(text) === undefined)
    throw fieldError(field, `${field} has a value that is not a UUID`);
}
