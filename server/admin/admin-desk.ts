/**
 * The single entry point for all admin calls, which records each call in the audit log. A mutating call does not start
 * until its entry is durable.
 */
import type { DescMethod } from '@bufbuild/protobuf';
import type { Clock } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { decodeId } from '../../core/ids.ts';
import { truncate } from '../../core/texts.ts';
import { refusalOf } from '../../gateways/grpc/grpc-calls.ts';
import type { Act, ActDetails, AuditLog } from '../../services/audit/contract.ts';
import { Repeats } from '../../services/audit/repeats.ts';
import type { Administration } from '../../services/identity/administration.ts';
import {
  answerCall,
  answerCodec,
  requestCodec,
  type AdminHandlers,
} from '../../services/admin/admin-calls.ts';
import { actOf, ruleOf, type AdminRule } from './admin-rules.ts';

/** The caller's identity. */
export interface Operator {
  /** In the audit log's format. */
  readonly by: string;
  readonly from: string;
  /** The name shown to people who review the operator's actions. */
  readonly name: string;
}

interface AdminDeskParts {
  readonly handlers: AdminHandlers;
  readonly audit: AuditLog;
  /** Rejects while the accounts are unavailable. */
  readonly administration: () => Promise<Pick<Administration, 'user'>>;
  readonly clock: Clock;
}

const TEXT_MAX = 200;
const ITEMS_MAX = 50;
const SOMEBODY: ReadonlySet<string> = new Set(['user', 'bot', 'of']);

export class AdminDesk {
  readonly #parts: AdminDeskParts;
  readonly #known: Repeats;

  constructor(parts: AdminDeskParts) {
    this.#parts = parts;
    this.#known = new Repeats(parts.clock);
  }

  /** Rejects with BACKEND_UNAVAILABLE, without doing anything, if the call cannot be recorded. */
  async answer(method: DescMethod, request: Uint8Array, operator: Operator): Promise<Uint8Array> {
    const rule = ruleOf(method);
    const act = await this.#actOf(method, request, operator);
    const run = (): Promise<Uint8Array> =>
      answerCall(this.#parts.handlers, method, signedBy(method, request, operator));
    if (rule.kind === 'acts') return this.#noteBoth(method, act, run);
    const isLook = rule.kind === 'looks' || rule.isMachine;
    return isLook ? this.#noteOnce(rule, act, run) : this.#noteFirst(method, act, run);
  }

  /**
   * Handles a call that the operator is not authorized to make. Any account can attempt such a call, so untrusted
   * request content is kept out of the log.
   */
  async refuse(
    { method, operator }: { readonly method: DescMethod; readonly operator: Operator },
    request: Uint8Array,
    refusal: Error,
  ): Promise<never> {
    const outcome = toParleyError(refusal).reason;
    const isStranger = outcome !== 'STEP_UP_REQUIRED';
    const asked = await this.#actOf(method, request, operator);
    const act = { ...asked, outcome, ...(isStranger ? { details: {} } : {}) };
    const key = keyOf(isStranger ? { ...act, about: '' } : act);
    if (this.#known.isNew(key)) this.#parts.audit.note(act);
    throw refusal;
  }

  async #noteBoth(
    method: DescMethod,
    act: Omit<Act, 'outcome'>,
    run: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { audit } = this.#parts;
    const { isMachine } = ruleOf(method);
    const begun = isMachine ? undefined : await audit.record({ ...act, outcome: 'begun' });
    const ended = begun === undefined ? act : { ...act, closes: begun };
    try {
      const answer = await run();
      audit.note({ ...ended, about: madeBy(method, answer) ?? act.about, outcome: 'done' });
      return answer;
    } catch (thrown) {
      audit.note({ ...ended, outcome: refusalOf(thrown).reason });
      throw thrown;
    }
  }

  /** An import makes hundreds of calls, so only the first in each interval is recorded, before it starts. */
  async #noteFirst(
    method: DescMethod,
    act: Omit<Act, 'outcome'>,
    run: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const key = keyOf(act);
    if (!this.#known.isNew(key)) return run();
    try {
      return await this.#noteBoth(method, act, run);
    } catch (thrown) {
      this.#known.forget(key);
      throw thrown;
    }
  }

  /** Identical reads by the same operator are recorded only once per interval. */
  async #noteOnce(
    { isMachine }: AdminRule,
    act: Omit<Act, 'outcome'>,
    run: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const { audit } = this.#parts;
    const key = keyOf(act);
    if (!this.#known.isNew(key)) return run();
    if (isMachine) {
      audit.note({ ...act, outcome: 'done' });
      return run();
    }
    const answer = await run().catch((thrown: unknown) => {
      this.#known.forget(key);
      audit.note({ ...act, outcome: refusalOf(thrown).reason });
      throw thrown;
    });
    try {
      await audit.record({ ...act, outcome: 'done' });
    } catch (unwritten) {
      this.#known.forget(key);
      throw unwritten;
    }
    return answer;
  }

  async #actOf(
    method: DescMethod,
    request: Uint8Array,
    { by, from }: Operator,
  ): Promise<Omit<Act, 'outcome'>> {
    const { about: field, notes, told } = ruleOf(method);
    const act = { act: actOf(method), by, from };
    if (field === '' && notes.length === 0) return { ...act, about: '' };
    const asked = readable(method, request);
    const details: Record<string, ActDetails[string]> = {};
    for (const name of notes) {
      const value = shortened(asked[name], told);
      if (value !== undefined) details[name] = value;
    }
    const about = String(shortened(asked[field]) ?? '');
    return { ...act, about: SOMEBODY.has(field) ? await this.#idOf(about) : about, details };
  }

  /** Requests identify users by name, but names can change, so the log stores user IDs instead. */
  async #idOf(named: string): Promise<string> {
    if (named === '' || decodeId('usr', named) !== undefined) return named;
    try {
      return (await (await this.#parts.administration()).user(named)).userId;
    } catch {
      return named;
    }
  }
}

/** An unreadable request is rejected by the call's handler. */
function readable(method: DescMethod, request: Uint8Array): Readonly<Record<string, unknown>> {
  try {
    return { ...requestCodec(method).decode(request) };
  } catch {
    return {};
  }
}

/** Returns undefined if the method does not create a resource for the audit entry to reference. */
function madeBy(method: DescMethod, answer: Uint8Array): string | undefined {
  const { makes } = ruleOf(method);
  if (makes === undefined) return undefined;
  const fields: Readonly<Record<string, unknown>> = { ...answerCodec(method).decode(answer) };
  return String(fields[makes]);
}

/** Sets the operator field from the known caller, regardless of what the request contains. */
function signedBy(method: DescMethod, request: Uint8Array, { name }: Operator): Uint8Array {
  if (name === '' || !method.input.fields.some((field) => field.localName === 'operator'))
    return request;
  const codec = requestCodec(method);
  return codec.encode({ ...codec.decode(request), operator: name });
}

function shortened(
  value: unknown,
  told = (text: string): string => text,
): ActDetails[string] | undefined {
  if (typeof value === 'number' || typeof value === 'boolean') return value;
  if (typeof value === 'string') return truncate(told(value), TEXT_MAX) || undefined;
  if (!Array.isArray(value) || value.length === 0) return undefined;
  return value.slice(0, ITEMS_MAX).map((item) => truncate(told(String(item)), TEXT_MAX));
}

function keyOf(act: Omit<Act, 'outcome'> & { readonly outcome?: string }): string {
  return JSON.stringify([act.act, act.by, act.from, act.about, act.details, act.outcome]);
}
