/** Declares what backups, restores, exports and erasure do with a PostgreSQL table. */
import type { OMISSIONS } from './export-omissions.ts';

/**
 * - `durable`: cannot be recreated. Backups contain it, and restores bring it back.
 * - `derived`: the server rebuilds it from durable state. A restore resets it.
 * - `temporary`: describes work in progress, or one process, disk or store. Backups omit it.
 */
export type StateKind = 'durable' | 'derived' | 'temporary';

/** The README explains each rule. */
export type RestoreRule = 'keepNewest' | 'discard' | 'rewind' | 'rewindPerUser' | 'custom';
export type ExportRule = 'exported' | keyof typeof OMISSIONS;
type ErasureRule = 'noUserIds' | 'cascade' | 'erasedByCode' | 'retained';

export interface TableDeclaration {
  readonly kind: StateKind;
  readonly restore: RestoreRule | 'reset';
  /** An SQL `set` clause, if a restore must update the table instead of emptying it. */
  readonly reset?: string | undefined;
  readonly export: ExportRule;
  readonly erasure: ErasureRule;
}

export function durable<Rule extends RestoreRule>(
  restore: Rule,
  exported: ExportRule,
  erasure: ErasureRule,
): TableDeclaration & { readonly restore: Rule } {
  return { kind: 'durable', restore, export: exported, erasure };
}

export function derived(erasure: ErasureRule, reset?: string): TableDeclaration {
  return { kind: 'derived', restore: 'reset', reset, export: 'recreated', erasure };
}

export function temporary(erasure: ErasureRule, reset?: string): TableDeclaration {
  return { ...derived(erasure, reset), kind: 'temporary' };
}
