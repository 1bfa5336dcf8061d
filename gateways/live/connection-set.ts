/** A gateway's open connections, which also count toward the total of its node. */
import type { SharedTable } from '../../core/collections/shared-table.ts';
import type { Connection } from './connection.ts';

const KEY = 'connections';
/** An owner with fewer connections is limited only by the node's total. */
const SHARE_MIN = 16;

export class ConnectionSet extends Set<Connection> {
  readonly #inUse: SharedTable | undefined;
  /** An owner is an address before the hello, and afterwards an account or all guests. */
  readonly #owners = new Map<Connection, string>();
  readonly #counts = new Map<string, number>();

  /** `inUse` is undefined if the node has only one gateway. */
  constructor(inUse: SharedTable | undefined) {
    super();
    this.#inUse = inUse;
  }

  get nodeSize(): number {
    return this.#inUse?.add(KEY, 0) ?? this.size;
  }

  /** Sets the connection's owner. Returns false if the owner already holds more connections than remain free. */
  assign(connection: Connection, owner: string, connectionsMax: number): boolean {
    this.#unassign(connection);
    const held = this.#counts.get(owner) ?? 0;
    this.#owners.set(connection, owner);
    this.#counts.set(owner, held + 1);
    return held < SHARE_MIN || held <= connectionsMax - this.nodeSize;
  }

  override add(connection: Connection): this {
    if (!this.has(connection)) this.#inUse?.add(KEY, 1);
    return super.add(connection);
  }

  override delete(connection: Connection): boolean {
    if (this.has(connection)) this.#inUse?.add(KEY, -1);
    this.#unassign(connection);
    return super.delete(connection);
  }

  #unassign(connection: Connection): void {
    const owner = this.#owners.get(connection);
    if (owner === undefined) return;
    this.#owners.delete(connection);
    const count = (this.#counts.get(owner) ?? 1) - 1;
    if (count === 0) this.#counts.delete(owner);
    else this.#counts.set(owner, count);
  }
}
