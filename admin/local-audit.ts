/** The audit log for commands that run without a server. Opens the accounts database if necessary. */
import type { Clock } from '../core/clock.ts';
import type { AuditEvent, AuditLog, AuditStore } from '../services/accounts/audit/contract.ts';

interface LocalAuditDependencies {
  /** Opens the store. */
  readonly openStore: () => Promise<AuditStore>;
  /** Returns undefined if the store was never opened, which means that there was nothing to record. */
  readonly getOpenStore: () => Promise<AuditStore> | undefined;
  readonly clock: Clock;
}

export class LocalAudit implements AuditLog {
  readonly #deps: LocalAuditDependencies;
  readonly #pending: Promise<string>[] = [];

  constructor(deps: LocalAuditDependencies) {
    this.#deps = deps;
  }

  async record(act: AuditEvent): Promise<string> {
    return this.#write(await this.#deps.openStore(), act);
  }

  enqueue(act: AuditEvent): void {
    const opened = this.#deps.getOpenStore();
    if (opened !== undefined) this.#pending.push(opened.then((store) => this.#write(store, act)));
  }

  /** Waits for pending entries to be written. If an outcome cannot be written, the log only shows that the action was started. */
  async flush(): Promise<void> {
    await Promise.allSettled(this.#pending);
  }

  async #write(store: AuditStore, act: AuditEvent): Promise<string> {
    const [entryId = ''] = await store.append([{ ...act, timeMs: this.#deps.clock.nowMs() }]);
    return entryId;
  }
}
