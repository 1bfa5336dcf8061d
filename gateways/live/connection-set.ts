/** A gateway's open connections, which also count toward the total of its node. */
import type { SharedTable } from '../../core/shared-table.ts';
import type { Connection } from './connection.ts';

const KEY = 'connections';

export class ConnectionSet extends Set<Connection> {
  readonly #inUse: SharedTable | undefined;

  /** `inUse` is undefined if the node has only one gateway. */
  constructor(inUse: SharedTable | undefined) {
    super();
    this.#inUse = inUse;
  }

  get nodeSize(): number {
    return this.#inUse?.add(KEY, 0) ?? this.size;
  }

  override add(connection: Connection): this {
    if (!this.has(connection)) this.#inUse?.add(KEY, 1);
    return super.add(connection);
  }

  override delete(connection: Connection): boolean {
    if (this.has(connection)) this.#inUse?.add(KEY, -1);
    return super.delete(connection);
  }
}
