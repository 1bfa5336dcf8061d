/** Tracks whether every node can search the unindexed tail. Until then, searches use only the index. */
import { FEATURE_LEVEL } from '../../../broker/conversation/features.ts';
import { toParleyError } from '../../../core/errors.ts';
import { ID_BYTES } from '../../../core/ids.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

export class TailSupport {
  readonly #broker: Pick<BrokerClient, 'requireLevel'>;
  #state: 'unknown' | 'missing' | 'confirmed' = 'unknown';
  #checking: Promise<void> | undefined;

  constructor(broker: Pick<BrokerClient, 'requireLevel'>) {
    this.#broker = broker;
    void this.#check();
  }

  /** Returns the result of the last check, and starts another one if that result can still change. */
  isConfirmed(): boolean {
    if (this.#state !== 'confirmed') void this.#check();
    return this.#state === 'confirmed';
  }

  /** False if the state is unknown, because the index may be behind. */
  async isMissing(): Promise<boolean> {
    if (!this.isConfirmed() && this.#state === 'missing') await this.#checking;
    return this.#state === 'missing';
  }

  /** An upgrade is held until every node runs the new version, and only then does a shard's level rise. */
  #check(): Promise<void> {
    this.#checking ??= this.#broker
      .requireLevel(new Uint8Array(ID_BYTES), FEATURE_LEVEL.searchTail)
      .then(
        () => void (this.#state = 'confirmed'),
        (thrown: unknown) => {
          this.#state = toParleyError(thrown).reason === 'FEATURE_DISABLED' ? 'missing' : 'unknown';
        },
      )
      .finally(() => (this.#checking = undefined));
    return this.#checking;
  }
}
