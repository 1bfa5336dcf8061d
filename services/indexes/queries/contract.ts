/** The record types and interfaces of the conversation index. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';

/** The state of an application's conversation that queries can select. */
export interface ConversationEntry {
  readonly conversation: Uint8Array;
  readonly application: ApplicationId;
  readonly epoch: number;
  /** Increases with every change to the other fields. */
  readonly revision: number;
  readonly createTimeMs: number;
  readonly activeTimeMs: number;
  readonly terms: readonly string[];
}

/** A conversation's place in a query's order. */
export interface ListPosition {
  readonly conversation: Uint8Array;
  readonly timeMs: number;
}

export interface ConversationQuery {
  readonly application: ApplicationId;
  readonly terms: readonly string[];
  /** If set, only these conversations can match. */
  readonly among?: readonly Uint8Array[] | undefined;
  /** Both bounds are inclusive. */
  readonly activeFromMs: number;
  readonly activeUntilMs: number;
  readonly isByActivity: boolean;
  readonly after?: ListPosition | undefined;
  readonly limit: number;
}

export interface CandidatePage {
  /** Newest first. The index can be behind, so check each candidate against the broker. */
  readonly candidates: readonly Uint8Array[];
  /** Undefined on the last page. */
  readonly next: ListPosition | undefined;
}

export interface ConversationFinder {
  find(query: ConversationQuery): Promise<CandidatePage & { readonly incomplete: boolean }>;
  /** Indexes the conversation ahead of the journal, at the latest before this node's next query. */
  markChanged(conversation: Uint8Array): void;
}

export const QUERY_INDEX_JOB: JobKind = {
  name: 'conversation indexing',
  table: 'parley_consumers.positions',
};
