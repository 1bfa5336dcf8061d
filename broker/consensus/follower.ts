/**
 * Follower-side handling of the leader's messages: brings the local log in line with the leader's and replies.
 * `raft.ts` guarantees that the messages belong to the current term.
 */
import { invariant } from '../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import type {
  AppendRejection,
  AppendReply,
  AppendRequest,
  Heartbeat,
  HeartbeatReply,
  Message,
  SnapshotRequest,
} from './message.ts';
import type { RaftLog } from './raft-log.ts';

export function receiveAppend(log: RaftLog, append: AppendRequest): AppendReply | AppendRejection {
  const { previousIndex, previousTerm, entries } = append;
  if (previousIndex < log.commit) return acknowledgement(append, log.commit);
  if (log.termAt(previousIndex) !== previousTerm) {
    const { index: hintIndex, term: hintTerm } = log.findLastMatch(previousIndex, previousTerm);
    const rejectedIndex = previousIndex;
    return { ...replyTo(append), kind: 'append-rejection', rejectedIndex, hintIndex, hintTerm };
  }
  log.merge(entries);
  // Local entries after the message's last entry may come from another leader, so do not commit or acknowledge them
  // here.
  const through = (previousIndex + entries.length) as Index;
  const commit = Math.min(append.commit, through) as Index;
  if (commit > log.commit) log.commitTo(commit);
  return acknowledgement(append, through);
}

export function receiveHeartbeat(log: RaftLog, heartbeat: Heartbeat): HeartbeatReply {
  const { commit, round } = heartbeat;
  // The leader only sends a commit index that this replica has already acknowledged. If that entry is missing, the disk
  // must have lost it.
  invariant(commit <= log.last, 'replica.acknowledged-is-kept', () => ({ commit }));
  if (commit > log.commit) log.commitTo(commit);
  return { ...replyTo(heartbeat), kind: 'heartbeat-reply', round };
}

export function receiveSnapshot(log: RaftLog, message: SnapshotRequest): AppendReply {
  const { snapshot } = message;
  if (snapshot.index <= log.commit) return acknowledgement(message, log.commit);
  // Keep the log if it contains the snapshot's last entry, because later entries may already have been acknowledged. In
  // that case, the snapshot only tells us that this entry is committed.
  if (log.termAt(snapshot.index) === snapshot.term) log.commitTo(snapshot.index);
  else log.install(snapshot);
  return acknowledgement(message, snapshot.index);
}

function acknowledgement(message: Message, index: Index): AppendReply {
  return { ...replyTo(message), kind: 'append-reply', index };
}

function replyTo({ from, to, term }: Message): { from: ReplicaId; to: ReplicaId; term: Term } {
  return { from: to, to: from, term };
}
