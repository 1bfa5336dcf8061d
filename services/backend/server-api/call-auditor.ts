/**
 * Writes the audit entries for calls. A change does not start until its entry is durable. Reads, sends and rejected
 * calls can occur thousands of times per second, so they are merged for up to a second. Their entries list the targets
 * that have not been recorded for the same token, address, method and outcome in the last ten minutes.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import type { ServerMethod } from '../../../api/codecs/server-methods.ts';
import type { AuditEvent, AuditLog } from '../../accounts/audit/contract.ts';
import { RepeatFilter } from '../../accounts/audit/repeat-filter.ts';

interface AuditedCall {
  readonly method: ServerMethod;
  readonly tokenId: string;
  readonly address: string;
}

const MERGE_MS = 1000;
const MERGED_MAX = 1000;
/** Fits a full batch of direct messages. An entry with more targets still has their count. */
const TARGETS_MAX = 4000;

export class CallAuditor {
  readonly #audit: AuditLog;
  readonly #repeats: RepeatFilter;
  readonly #timers: Timers;
  /** The targets that are waiting for their entry. */
  readonly #merged = new Map<string, string[]>();

  constructor(audit: AuditLog, clock: Clock, timers: Timers) {
    this.#timers = timers;
    this.#audit = audit;
    this.#repeats = new RepeatFilter(clock);
  }

  async run<T>(
    call: AuditedCall,
    handle: (addTarget: (id: string) => void) => Promise<T>,
  ): Promise<T> {
    const closes = isFrequent(call.method)
      ? undefined
      : await this.#audit.record(toEvent(call, 'begun', []));
    const targets = new Set<string>();
    let outcome = 'done';
    try {
      return await handle((id) => void targets.add(id));
    } catch (error) {
      outcome = toParleyError(error).reason;
      throw error;
    } finally {
      if (closes === undefined) this.recordOnce(call, outcome, [...targets]);
      else this.#audit.enqueue({ ...toEvent(call, outcome, [...targets]), closes });
    }
  }

  recordOnce(call: AuditedCall, outcome: string, targets: readonly string[] = []): void {
    const key = `${call.tokenId} ${call.address} ${call.method.descriptor.name} ${outcome}`;
    const fresh = targets.filter((target) => this.#repeats.isNew(`${key} ${target}`));
    if (!this.#repeats.isNew(key) && fresh.length === 0) return;
    const merged = this.#merged.get(key);
    if (merged !== undefined && merged.length + fresh.length <= MERGED_MAX) {
      merged.push(...fresh);
      return;
    }
    this.#audit.enqueue(toEvent(call, outcome, [...(merged?.splice(0) ?? []), ...fresh]));
    if (merged !== undefined) return;
    const later: string[] = [];
    this.#merged.set(key, later);
    this.#timers.after(MERGE_MS, () => {
      this.#merged.delete(key);
      if (later.length > 0) this.#audit.enqueue(toEvent(call, outcome, later));
    });
  }
}

function isFrequent({ http, scope }: ServerMethod): boolean {
  return http.verb === 'GET' || scope.endsWith(':read') || scope === 'messages:send';
}

function toEvent(call: AuditedCall, outcome: string, targets: readonly string[]): AuditEvent {
  const name = call.method.descriptor.localName.replaceAll(/[A-Z]/g, '-$&').toLowerCase();
  return {
    act: `server-api.${name}`,
    by: `token ${call.tokenId}`,
    from: call.address,
    about: targets[0] ?? '',
    outcome,
    ...(targets.length > 1 && {
      details: { count: targets.length, targets: targets.slice(0, TARGETS_MAX) },
    }),
  };
}
