/** Applies conversation entries to a store that serves no clients. */
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { COMMAND_KIND, NO_ID } from '../../../../core/commands/command.ts';
import { encodeCommand } from '../../../../core/commands/command-codec.ts';
import { ignoreReason, ParleyError } from '../../../../core/errors.ts';
import { decodeId } from '../../../../core/ids.ts';
import type { Revocation, RevocationOutcome } from '../contract.ts';
import {
  describeConversationRevocation,
  isKnownKind,
  toConversationEntry,
  type ConversationEntry,
} from './conversation-entries.ts';
import { planReplay, planRestrictions, type PlannedStep } from './replay-plan.ts';
import { replayTrims, type TrimTarget } from './replay-trims.ts';

export interface ReplayTarget {
  readonly broker: TrimTarget & {
    readDetails(key: Uint8Array): Promise<{
      readonly conversation?: { readonly name: string; readonly updateTimeMs: number } | undefined;
    }>;
  };
  /** False if another node stores the conversation. */
  isLocal(key: Uint8Array): boolean;
}

export interface ReplayResult {
  /** By entry ID. An entry in `failures` has none. */
  readonly outcomes: Map<string, RevocationOutcome>;
  /** The cause for each entry that ended access and could not be applied, by entry ID. That access is open again. */
  readonly failures: Map<string, string>;
  /** The name of each conversation that has one, from before any deletion. */
  readonly names: Map<string, string>;
  /** The IDs of the groups whose owners are gone, and whose later owners are not members at the restored time. */
  readonly ownerless: string[];
}

const CONVERSATIONS_AT_ONCE = 16;
const STEPS_AT_ONCE = 64;
/** These rejections concern one step. After any other error, the conversation is given up. */
const STEP_REASONS: ReadonlySet<string> = new Set([
  'ENCRYPTION_MISMATCH',
  'GROUP_FULL',
  'QUOTA_EXCEEDED',
]);

export function createReplayResult(): ReplayResult {
  return { outcomes: new Map(), failures: new Map(), names: new Map(), ownerless: [] };
}

/** `entries` is oldest first. `onProgress` receives the number of entries that are done. */
export async function replayEntries(
  target: ReplayTarget,
  entries: readonly Revocation[],
  onProgress?: (done: number) => void,
): Promise<ReplayResult> {
  const result = createReplayResult();
  const known = entries.filter(({ kind }) => isKnownKind(kind)).map(toConversationEntry);
  for (const { id, kind } of entries)
    if (!isKnownKind(kind)) result.failures.set(id, 'a newer version of Parley recorded it');
  const queue = Map.groupBy(known, ({ conversationId }) => conversationId).entries();
  let done = 0;
  const work = async (): Promise<void> => {
    for (const [conversationId, own] of queue) {
      await new ConversationReplay(target, conversationId, result).run(own);
      onProgress?.((done += own.length));
    }
  };
  await Promise.all(Array.from({ length: CONVERSATIONS_AT_ONCE }, work));
  return result;
}

class ConversationReplay {
  readonly #target: ReplayTarget;
  readonly #conversationId: string;
  readonly #key: Uint8Array;
  readonly #result: ReplayResult;
  /** Set once the conversation is given up, so that the remaining steps do not each wait for a deadline. */
  #failure: string | undefined;

  constructor(target: ReplayTarget, conversationId: string, result: ReplayResult) {
    this.#target = target;
    this.#conversationId = conversationId;
    this.#key = decodeId('cnv', conversationId) ?? NO_ID;
    this.#result = result;
  }

  async run(entries: readonly ConversationEntry[]): Promise<void> {
    const isLocal = this.#target.isLocal(this.#key);
    for (const { id } of entries)
      this.#result.outcomes.set(id, isLocal ? 'unchanged' : 'elsewhere');
    if (!isLocal) return;
    const lastRowMs = await this.#readDetails();
    const phases =
      lastRowMs === undefined ? [planRestrictions(entries)] : planReplay(entries, lastRowMs);
    for (const phase of phases)
      for (const steps of splitIntoChunks(phase, STEPS_AT_ONCE))
        await Promise.all(steps.map((step) => this.#runStep(step)));
    // The newest entry of a conversation covers the earlier ones.
    const trims = entries.filter(({ trimmed }) => trimmed !== undefined);
    for (const entry of new Map(trims.map((one) => [one.createTimeMs, one])).values())
      await this.#trim(entry);
  }

  async #trim(entry: ConversationEntry): Promise<void> {
    if (this.#failure !== undefined) return this.#fail(entry, this.#failure);
    try {
      if (await replayTrims(this.#target.broker, this.#key, entry))
        this.#result.outcomes.set(entry.id, 'applied');
    } catch (error) {
      if (!(error instanceof ParleyError)) throw error;
      this.#fail(entry, error.message);
    }
  }

  /** Records the name, and returns the time of the last row, or undefined if the restored state lacks the conversation. */
  async #readDetails(): Promise<number | undefined> {
    try {
      const { broker } = this.#target;
      const details = await broker
        .readDetails(this.#key)
        .catch(ignoreReason('CONVERSATION_UNKNOWN'));
      const name = details?.conversation?.name;
      if (name) this.#result.names.set(this.#conversationId, name);
      return details && (details.conversation?.updateTimeMs ?? 0);
    } catch (error) {
      if (!(error instanceof ParleyError)) throw error;
      this.#failure = error.message;
      return 0;
    }
  }

  async #runStep(planned: PlannedStep): Promise<void> {
    const { entry, step, followUp } = planned;
    if (this.#failure !== undefined) return this.#fail(entry, this.#failure);
    try {
      if (!(await this.#propose(planned))) return;
      if (!this.#result.failures.has(entry.id)) this.#result.outcomes.set(entry.id, 'applied');
      // Each repetition erases more rows.
      if (step.is === 'deleteConversation') while (await this.#propose(planned));
    } catch (error) {
      if (!(error instanceof ParleyError)) throw error;
      if (error.reason === 'LAST_OWNER')
        return void this.#result.ownerless.push(this.#conversationId);
      if (!STEP_REASONS.has(error.reason)) this.#failure = error.message;
      return this.#fail(entry, error.message);
    }
    if (followUp !== undefined) await this.#runStep(followUp);
  }

  /** Returns true if the step changed something. */
  async #propose({ entry: { createTimeMs }, step }: PlannedStep): Promise<boolean> {
    const header = { kind: COMMAND_KIND.reapplyAccess, timeMs: 0, key: this.#key, caller: NO_ID };
    const command = encodeCommand({ ...header, createTimeMs, step });
    return !(await this.#target.broker.propose(command)).replayed;
  }

  #fail(entry: ConversationEntry, cause: string): void {
    if (!describeConversationRevocation(entry).endsAccess) return;
    this.#result.outcomes.delete(entry.id);
    this.#result.failures.set(entry.id, cause);
  }
}
