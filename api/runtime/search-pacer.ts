/**
 * Shares the gateway's thread between searches and everything else. The cost of a search depends on the messages that it
 * reads, so it is measured. Searches have a work budget of their own, which also pays for their queries to the
 * stores, so they never delay their user's sends or other reads.
 */
import { setImmediate } from 'node:timers/promises';
import type { Clock } from '../../core/clock.ts';
import { computeTimeCost, type WorkBudget } from '../admission/work-budget.ts';

const COST_PER_ENTITY = 16;
/** A longer slice means that the process was descheduled. */
const SLICE_MS_MAX = 100;

/** Runs the next slice of a search on its account's turn. Rejects with RATE_LIMITED if the wait would be too long. */
export async function runSearchSlice(
  { work, clock }: { readonly work: WorkBudget; readonly clock: Clock },
  { account, entitiesRead }: { readonly account: string; readonly entitiesRead: number },
  run: () => void,
): Promise<void> {
  work.charge(account, entitiesRead * COST_PER_ENTITY);
  await setImmediate();
  await work.waitForTurn(account);
  const startMs = clock.monotonicMs();
  run();
  work.charge(account, computeTimeCost(Math.min(clock.monotonicMs() - startMs, SLICE_MS_MAX)));
}
