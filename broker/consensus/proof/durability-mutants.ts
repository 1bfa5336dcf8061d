/** Mutants that break the rule that certain messages may only be sent once the writes they depend on are durable. */
import type { Mutant } from './mutant.ts';

export const DURABILITY_MUTANTS: readonly Mutant[] = [
  {
    name: 'vote-before-sync',
    fault: 'a vote is sent before it is durable (PySyncObj, willemt, daos)',
    file: 'outgoing-messages',
    find: 'return message.isGranted;',
    replace: 'return false;',
  },
  {
    name: 'candidacy-before-sync',
    fault: 'a vote is requested before the term and the log are durable',
    file: 'outgoing-messages',
    find: "case 'vote': case 'append-reply':",
    replace: "case 'append-reply':",
  },
  {
    name: 'acknowledge-before-sync',
    fault: 'a follower acknowledges before its own fsync (NATS by default)',
    file: 'outgoing-messages',
    find: "case 'vote': case 'append-reply':",
    replace: "case 'vote':",
  },
  {
    name: 'leader-counts-unsynced',
    fault: 'a leader or sole voter counts itself before its own fsync (etcd #14370)',
    file: 'leadership',
    find: 'id === this.#id ? this.#log.persisted : (this',
    replace: 'id === this.#id ? this.#log.last : (this',
  },
  {
    name: 'own-vote-before-sync',
    fault: 'a sole voter leads before its term is durable and can lead it twice',
    file: 'raft',
    find: "this.#requestVotes({ kind: 'vote',",
    replace:
      "if (this.#isSoleVoter()) return this.#becomeLeader(); this.#requestVotes({ kind: 'vote',",
  },
  {
    name: 'vote-not-written',
    fault: 'a changed vote does not trigger a hard state write',
    file: 'raft',
    find: 'this.#writtenHard.term !== this.#term || this.#writtenHard.vote !== this.#vote',
    replace: 'this.#writtenHard.term !== this.#term',
  },
  {
    name: 'append-aba',
    fault: 'completing an older write marks a newer one as durable (the append ABA of etcd)',
    file: 'raft-log',
    find: 'if (generation !== this.#generation) return;',
    replace: '',
  },
  {
    name: 'truncation-not-written',
    fault: 'the disk keeps entries that the log has replaced',
    file: 'raft-log',
    find: 'this.#truncateFrom = Math.min(this.#truncateFrom ?? from, from) as Index;',
    replace: '',
  },
  {
    name: 'promises-outlive-their-term',
    fault: 'an unwritten entry is acknowledged in an expired term',
    file: 'raft',
    find: 'this.#messages.forgetPromises();',
    replace: '',
  },
  {
    name: 'apply-before-sync',
    fault: 'the state machine runs ahead of its own log',
    file: 'raft-log',
    find: 'const to = Math.min(this.#commit, this.#persisted) as Index;',
    replace: 'const to = this.#commit;',
  },
  {
    name: 'stalled-disk-leads',
    fault: 'a leader whose disk hangs keeps its leadership (hashicorp/raft #503)',
    file: 'raft',
    find: 'if (this.#disk.isStalled && !this.#isSoleVoter())',
    replace: 'if (false)',
  },
  {
    name: 'stalled-disk-stands',
    fault: 'a replica whose disk hangs wins the next election too (hashicorp/raft #614)',
    file: 'raft',
    find: 'return !this.#disk.isStalled || this.#isSoleVoter();',
    replace: 'return true;',
  },
];
