/** The steps with which `parley restore` and `parley recover` apply the revocation log to restored data. */
import type { Logger } from '../../../../core/monitoring/observe.ts';
import type { Database, DatabaseSession } from '../../../../platform/database/database.ts';
import {
  type ChosenRevocations,
  describeAccountRevocation,
  listRelatedEntries,
  type Outcomes,
} from '../../revocations/accounts/account-revocations.ts';
import type { RevocationLog } from '../../revocations/contract.ts';
import {
  describeConversationRevocation,
  listCleanupEntries,
} from '../../revocations/conversations/conversation-entries.ts';
import { applyConversationRevocations } from '../../revocations/conversations/conversation-revocations.ts';
import {
  createReplayResult,
  type ReplayResult,
} from '../../revocations/conversations/replay-entries.ts';
import { saveRevocations } from '../../revocations/revocation-table.ts';
import type { BackupNode } from '../backup-node.ts';
import {
  chooseRevocations,
  findNamedEntries,
  listToApply,
  type RestoredTimes,
  type RevocationChoice,
  type RevocationRules,
  type UndoOptions,
} from './revocation-choice.ts';
import { readUsernames } from './revocation-names.ts';
import { buildRevocationReport, type RevocationReport } from './revocation-report.ts';

interface ReplayOptions extends UndoOptions {
  readonly node: BackupNode;
  readonly log: Logger;
}

interface AccountsStep extends ChosenRevocations {
  readonly undoAfterMs: number | undefined;
  /** Call this in the transaction that applies the entries, after they are applied. */
  readonly save: (session: DatabaseSession) => Promise<void>;
}

const RULES: RevocationRules = {
  describe: (entry) =>
    entry.source === 'accounts'
      ? describeAccountRevocation(entry)
      : describeConversationRevocation(entry),
  listRelated: (all, chosen) => [
    ...listRelatedEntries(all, chosen),
    ...listCleanupEntries(all, chosen),
  ],
};

/** Throws if `--undo` names an entry that no restore can undo. */
export function assertUndoable({ entries }: RevocationLog, options: UndoOptions): void {
  findNamedEntries(entries, options, RULES);
}

/** The accounts come first, because the conversations take their erasures, blocks and legal holds from the database. */
export class RevocationReplay {
  readonly #options: ReplayOptions;
  readonly #log: RevocationLog;
  readonly #times: RestoredTimes;
  readonly #choice: RevocationChoice;
  #usernames: ReadonlyMap<string, string> = new Map();
  #conversations: ReplayResult = createReplayResult();

  /** Changes nothing. Throws if the operator chose an entry that cannot be undone. */
  constructor(options: ReplayOptions, log: RevocationLog, times: RestoredTimes) {
    this.#options = options;
    this.#log = log;
    this.#times = times;
    this.#choice = chooseRevocations(log.entries, options, times, RULES);
  }

  /** `sinceMs` is the time of the oldest copy of the accounts that the restore uses. */
  planAccounts(sinceMs: number): AccountsStep {
    const { node, ignoreLater = false, undoAfterMs } = this.#options;
    const { entries, undone } = this.#choice;
    const { startMs } = this.#times;
    const oldestMs = Math.min(sinceMs, startMs);
    return {
      apply: listToApply(entries, 'accounts', oldestMs),
      undo: undone.filter(({ source }) => source === 'accounts'),
      isLogComplete: this.#log.state === 'complete' && !ignoreLater,
      undoAfterMs: ignoreLater ? startMs : undoAfterMs,
      save: async (session) => {
        await saveRevocations(session, entries);
        const named = entries.filter(({ timeMs }) => timeMs > oldestMs);
        this.#usernames = await readUsernames(session, node, named);
      },
    };
  }

  /** The node must have begun its new epoch. `sinceMs` is a time up to which its shards have every change, if that is known. */
  async applyToConversations(database: Database | undefined, sinceMs?: number): Promise<void> {
    const { node, log } = this.#options;
    const entries = listToApply(this.#choice.entries, 'conversations', sinceMs ?? 0);
    this.#conversations = await applyConversationRevocations({
      ...{ node, database, entries, log },
      omitsRecorded: sinceMs === undefined,
    });
  }

  buildReport(accounts: Outcomes): RevocationReport {
    const { outcomes, names } = this.#conversations;
    const results = {
      ...this.#conversations,
      outcomes: new Map([...accounts, ...outcomes]),
      names: new Map([...this.#usernames, ...names]),
    };
    return buildRevocationReport(this.#log, this.#choice, results, RULES);
  }
}
