/**
 * Transfers ownership from a store to its copy. A server accepts only a store without a state, so at most one of the two
 * is usable after a crash at any step:
 *
 *   step       source   destination
 *   begin      usable   incomplete
 *   commit     moved    incomplete
 *   activate   moved    usable
 */
import { randomUUID } from 'node:crypto';
import { ParleyError } from '../../../core/errors.ts';
import type { Owner } from '../inventory/ownership.ts';

interface OwnerRecord {
  read(): Promise<Owner | undefined>;
  write(owner: Owner): Promise<void>;
}

export class Handover {
  readonly #clusterId: string;
  readonly #from: OwnerRecord;
  readonly #to: OwnerRecord;

  constructor(clusterId: string, from: OwnerRecord, to: OwnerRecord) {
    this.#clusterId = clusterId;
    this.#from = from;
    this.#to = to;
  }

  async begin(): Promise<void> {
    const migrationId = randomUUID();
    const owner = { ...(await this.#from.read()), clusterId: this.#clusterId, migrationId };
    await this.#writeSource(owner);
    if ((await this.#to.read())?.migrationId === migrationId)
      throw new ParleyError(
        'BAD_FIELD',
        'the destination is the current store under another name: change the setting instead of migrating',
      );
    await this.#to.write({ ...owner, state: 'incomplete' });
  }

  async commit(): Promise<void> {
    await this.#writeSource({
      ...(await this.#from.read()),
      clusterId: this.#clusterId,
      state: 'moved',
    });
  }

  async activate(): Promise<void> {
    const { state: _, ...owner }: Owner = {
      ...(await this.#to.read()),
      clusterId: this.#clusterId,
    };
    await this.#to.write(owner);
  }

  /** A file store that is shared with another installation keeps that installation's marker. */
  async #writeSource(owner: Owner): Promise<void> {
    const current = (await this.#from.read()) ?? owner;
    if (current.clusterId === owner.clusterId) await this.#from.write(owner);
  }
}

/** Returns true if an earlier run verified this copy and stopped the source from being used. */
export function isCommitted(source: Owner | undefined, target: Owner | undefined): boolean {
  return (
    source?.state === 'moved' &&
    source.migrationId !== undefined &&
    source.migrationId === target?.migrationId &&
    target.state !== 'moved'
  );
}
