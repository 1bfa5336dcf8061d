/** Combines concurrent calls into one database request. A call on a quiet server does not wait. */

interface CallBatcherOptions<Input, Output> {
  /** A full batch starts immediately. */
  readonly sizeMax: number;
  /** A smaller batch starts this long after the previous batch. With 0, only calls of the same tick are combined. */
  readonly intervalMs: number;
  readonly run: (inputs: readonly Input[]) => Promise<Output>;
}

interface Batch<Input, Output> {
  readonly inputs: Input[];
  readonly result: Promise<Output>;
  readonly resolve: (result: Promise<Output>) => void;
}

export class CallBatcher<Input, Output> {
  readonly #options: CallBatcherOptions<Input, Output>;
  #open: Batch<Input, Output> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #startedMs = -Infinity;

  constructor(options: CallBatcherOptions<Input, Output>) {
    this.#options = options;
  }

  /** Resolves to the result of the whole batch. */
  add(input: Input): Promise<Output> {
    const batch = (this.#open ??= this.#createBatch());
    if (batch.inputs.push(input) >= this.#options.sizeMax) this.#start(batch);
    return batch.result;
  }

  #createBatch(): Batch<Input, Output> {
    let resolve: Batch<Input, Output>['resolve'] = () => undefined;
    const result = new Promise<Output>((settle) => {
      resolve = settle;
    });
    const batch = { inputs: [], result, resolve };
    const waitMs = this.#startedMs + this.#options.intervalMs - performance.now();
    if (waitMs > 0) this.#timer = setTimeout(() => this.#start(batch), waitMs);
    else process.nextTick(() => this.#start(batch));
    return batch;
  }

  #start(batch: Batch<Input, Output>): void {
    if (this.#open !== batch) return;
    this.#open = undefined;
    clearTimeout(this.#timer);
    this.#startedMs = performance.now();
    batch.resolve(this.#options.run(batch.inputs));
  }
}
