/**
 * Detects nodes below `FEATURE_LEVEL_MIN`, whose Links are rejected. A greeting carries the highest level that its
 * sender's version supports. Version 0.7.0 sends the same greeting as earlier versions, so a node whose greeting has
 * no level is queried once per run.
 */
import { FEATURE_LEVEL_MIN } from '../../broker/conversation/features.ts';
import type { Greeting } from './tls-link.ts';

export const OUTDATED =
  'it runs a version before 0.7.0, or holds the upgrade to 0.7.0: stop it, install the current version, and start it without PARLEY_UPGRADE=hold';

interface Query {
  readonly run: string | undefined;
  readonly isOutdated: Promise<boolean>;
}

export class OutdatedNodes {
  readonly #fetchLevel: (node: number) => Promise<number>;
  readonly #queries = new Map<number, Query>();

  /** `fetchLevel` rejects if the node is unreachable. */
  constructor(fetchLevel: (node: number) => Promise<number>) {
    this.#fetchLevel = fetchLevel;
  }

  /**
   * Never rejects. A node that cannot be queried is accepted, because a 0.7.0 node may be reachable only through a
   * relay. It still cannot make a shard adopt a level that it lacks.
   */
  check(node: number, { level, run }: Greeting): boolean | Promise<boolean> {
    if (level !== undefined) return Number(level) < FEATURE_LEVEL_MIN;
    const known = this.#queries.get(node);
    if (known !== undefined && known.run === run) return known.isOutdated;
    const isOutdated = this.#fetchLevel(node).then(
      (fetched) => fetched < FEATURE_LEVEL_MIN,
      () => {
        this.#queries.delete(node);
        return false;
      },
    );
    this.#queries.set(node, { run, isOutdated });
    return isOutdated;
  }
}
