/** The email store in memory. tests/system/push/email-store.full.test.ts checks the same behavior in PostgreSQL. */
import type { Clock } from '../../core/clock.ts';
import type { EmailStore, MissedMessages } from '../../services/push/email/contract.ts';

const LEASE_MS = 3_000;

export function createMemoryStore(clock: Clock): Omit<EmailStore, 'findRecipient'> {
  const rows = new Map<string, MissedMessages & { through: number }>();
  const queue = new Map<string, { dueMs: number; deferrals: number; isAttempted: boolean }>();
  const toKey = ({ user, conversation }: MissedMessages): string => `${user} ${conversation}`;
  const list = (user: string): MissedMessages[] =>
    [...rows.values()].filter((row) => row.user === user && row.sequences.length > 0);
  const schedule = async (
    user: string,
    waitMs: number,
    deferrals = 0,
    isAttempted = false,
  ): Promise<void> =>
    void queue.set(user, { dueMs: clock.nowMs() + waitMs, deferrals, isAttempted });
  return {
    list: async (user) => list(user),
    async add(missed, waitMs) {
      for (const one of missed) {
        const { through = 0, sequences = [] } = rows.get(toKey(one)) ?? {};
        const added = one.sequences.filter((sequence) => sequence > through);
        if (added.length === 0) continue;
        rows.set(toKey(one), {
          ...one,
          sequences: [...sequences, ...added],
          through: Math.max(...added),
        });
        if (!queue.has(one.user)) await schedule(one.user, waitMs);
      }
    },
    async remove(missed) {
      for (const one of missed) {
        const row = rows.get(toKey(one));
        if (row)
          rows.set(toKey(one), {
            ...row,
            sequences: row.sequences.filter((n) => !one.sequences.includes(n)),
          });
      }
    },
    queue: {
      findDue: async (skipped) =>
        [...queue].find(
          ([user, { dueMs }]) => dueMs <= clock.nowMs() && !skipped.includes(user),
        )?.[0],
      filterPending: async (users) => users.filter((user) => queue.get(user)?.isAttempted),
      async claim(user) {
        const deferrals = queue.get(user)?.deferrals ?? 0;
        await schedule(user, LEASE_MS, deferrals, true);
        return {
          item: {
            user,
            deferrals,
            postpone: (waitMs, count) => schedule(user, waitMs, count),
            retry: (waitMs, count) => schedule(user, waitMs, count, true),
            finish: async () =>
              list(user).length > 0 ? schedule(user, 0) : void queue.delete(user),
          },
        };
      },
    },
  };
}
