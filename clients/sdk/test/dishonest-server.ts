/**
 * An in-memory server that tests can configure to misbehave in various ways. It accepts every row, even if it breaks
 * the log's rules.
 */
import type { ConversationId, ConversationResource, UserId } from '../src/protocol/contract.ts';
import { ClientError } from '../src/protocol/errors.ts';
import { type AnyRequest, E2eeServer } from './e2ee-server.ts';

export interface Misbehavior {
  /** Reports conversations as plaintext and accounts as unable to encrypt. */
  readonly dropsFlags?: boolean;
  /** Reports every conversation as not found. */
  readonly hidesConversations?: boolean;
  /** Hides the account's conversation records in the vault, and drops any writes to them. */
  readonly hidesVault?: boolean;
  /** Lists this user as a member without a corresponding row, and reports direct conversations as groups. */
  readonly inventsMember?: UserId;
  /** Reports the second-newest commit as the newest. */
  readonly withholdsCommits?: boolean;
  readonly rejectsCommits?: boolean;
  /** Acknowledges the next commit with the sequence number of the previous commit. */
  readonly misplacesCommit?: boolean;
  /** Confirms the removal of a device but keeps its vault entries. */
  readonly keepsDevices?: boolean;
}

const RECORDS = /^(encrypted$|c\/)/;

export class DishonestServer extends E2eeServer {
  lies: Misbehavior = {};
  /** Every request so far, as JSON. */
  readonly requests: string[] = [];
  override enforcesRules = false;

  override getResource(id: ConversationId, user: UserId): ConversationResource | undefined {
    const { dropsFlags, hidesConversations, inventsMember, withholdsCommits } = this.lies;
    const honest = hidesConversations ? undefined : super.getResource(id, user);
    if (honest === undefined) return undefined;
    const older = this.listCommits(id).at(-2);
    return {
      ...honest,
      ...(dropsFlags ? { encryption: 'none' } : {}),
      ...(inventsMember === undefined ? {} : { kind: 'group' }),
      ...(withholdsCommits && older !== undefined ? { mlsEpoch: older, mlsCommit: older } : {}),
    };
  }

  override call(user: UserId, device: string, method: string, request: AnyRequest): unknown {
    this.requests.push(JSON.stringify(request));
    const { lies: misbehavior } = this;
    const isCommit = request.body?.sealed?.kind === 'commit';
    if (isCommit && misbehavior.rejectsCommits) throw new ClientError('NOT_A_MEMBER', 'a lie');
    if (method === 'Devices.Remove' && misbehavior.keepsDevices) return {};
    if (misbehavior.hidesVault && RECORDS.test(request.name ?? '')) return { version: 1 };
    const answer = super.call(user, device, method, request) as Record<string, readonly object[]>;
    if (isCommit && misbehavior.misplacesCommit) {
      this.lies = { ...misbehavior, misplacesCommit: false };
      const previous = this.listCommits(String(answer['conversationId'] as unknown)).at(-2);
      return previous === undefined ? answer : { ...answer, sequence: previous };
    }
    if (method === 'Conversations.ListMembers' && misbehavior.inventsMember !== undefined)
      return { members: [...(answer['members'] ?? []), { userId: misbehavior.inventsMember }] };
    if (method === 'Keys.Get' && misbehavior.dropsFlags)
      return { accounts: answer['accounts']?.map((each) => ({ ...each, ready: false })) };
    if (method === 'Keys.GetVault' && misbehavior.hidesVault) {
      const entries = answer['entries'] as readonly { readonly name: string }[];
      return { entries: entries.filter(({ name }) => !RECORDS.test(name)) };
    }
    if (method === 'Sync.ListConversations' && misbehavior.hidesConversations) return {};
    return answer;
  }

  listCommits(id: ConversationId): number[] {
    const rows = this.logs.get(id)?.rows ?? [];
    return rows.filter((row) => row.content?.sealed?.kind === 'commit').map((row) => row.sequence);
  }

  /** Claims that the membership has changed without adding a member row, which makes the next sender issue a commit. */
  provokeCommit(id: ConversationId): void {
    const log = this.logs.get(id);
    if (log === undefined) return;
    log.rows.push({ sequence: log.rows.length + 1, timeMs: this.nowMs, deleted: true });
    log.mlsEpoch = log.rows.length;
  }

  /** Appends a copy of an earlier commit. */
  replayCommit(id: ConversationId, sequence: number): void {
    const log = this.logs.get(id);
    const row = log?.rows[sequence - 1];
    if (log === undefined || row === undefined) return;
    log.rows.push({ ...row, sequence: log.rows.length + 1 });
    log.mlsEpoch = log.mlsCommit = log.rows.length;
  }
}
