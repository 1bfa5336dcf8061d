/** Limits work in flight. An owner gets more only while it holds less than remains free, so it uses about half at most. */
export class SharedCapacity<Owner> {
  readonly #held = new Map<Owner, number>();
  #free: number;

  constructor(capacity: number) {
    this.#free = capacity;
  }

  canTake(owner: Owner, amount: number = 1): boolean {
    return amount <= this.#free && (this.#held.get(owner) ?? 0) < this.#free;
  }

  take(owner: Owner, amount: number = 1): void {
    const held = (this.#held.get(owner) ?? 0) + amount;
    this.#free -= amount;
    if (held === 0) this.#held.delete(owner);
    else this.#held.set(owner, held);
  }

  release(owner: Owner, amount: number = 1): void {
    this.take(owner, -amount);
  }
}
