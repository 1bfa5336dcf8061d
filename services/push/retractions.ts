/** Removes notifications from devices when their messages are read elsewhere, are deleted, or expire. */
import type { Clock } from '../../core/clock.ts';
import { encodeUuid } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import { supportsSilentPush, getReadPositions } from './candidates.ts';
import type { LiveUsers, PushMessage, PushTarget } from './contract.ts';
import { RecentDeletions, type Deletion } from './deletions.ts';
import type { FetchedNotice } from './notice-fetcher.ts';
import type { Member } from './member-state.ts';
import type { Ledger } from './push-ledger.ts';
import {
  getDeliveryKey,
  type Delivery,
  type DeliveryWrite,
  type Recipient,
  type ReadPosition,
} from './push-tables.ts';
import { RecentReads } from './recent-reads.ts';
import { buildReadPush } from './push-content.ts';
import type { ThreadReads } from './thread-reads.ts';

interface RetractionDependencies {
  readonly tables: Ledger;
  readonly threadReads: ThreadReads;
  readonly live: LiveUsers;
  readonly clock: Clock;
  readonly log: Logger;
  /** The ledger state of a push that is about to be sent. */
  readonly sending: (nowMs: number) => Pick<DeliveryWrite, 'state' | 'dueMs' | 'said'>;
  readonly deliver: (delivery: Delivery, target: PushTarget, message: PushMessage) => void;
}

export class Retractions {
  readonly #dependencies: RetractionDependencies;
  readonly #reads = new RecentReads();
  readonly #deletions = new RecentDeletions();

  constructor(dependencies: RetractionDependencies) {
    this.#dependencies = dependencies;
  }

  async handleChanges(
    found: readonly FetchedNotice[],
    users: ReadonlyMap<string, Recipient>,
  ): Promise<void> {
    const reads = getReadPositions(found, users);
    // Record the read markers before querying the ledger, so that a push response that arrives afterwards will see
    // them.
    this.#reads.add(reads);
    const affected = found
      .filter(({ notice }) => notice.deleted.length > 0)
      .flatMap(({ conversation, notice }) =>
        notice.members.map(({ user }) => ({ user: encodeUuid(user), conversation })),
      )
      .filter(({ user }) => users.has(user));
    const deletions = this.#deletions.add(found);
    const inThreads = await this.#dependencies.threadReads.find(found, users);
    await this.#retract([...reads, ...inThreads], deletions, affected, users);
  }

  /** Handles messages that were read or deleted before the push service accepted them. Never rejects. */
  async taken(deliveries: readonly Delivery[]): Promise<void> {
    const { tables, threadReads, log } = this.#dependencies;
    const reads = [
      ...this.#reads.findCovering(deliveries),
      ...threadReads.findCovering(deliveries),
    ];
    const deleted = deliveries.filter((one) => one.kind === 'message' && this.#deletions.has(one));
    if (reads.length + deleted.length === 0) return;
    try {
      const users = await tables.people([...reads, ...deleted].map(({ user }) => user));
      await this.#retract(reads, deleted, deleted, users);
    } catch (cause) {
      log.debug('notifications could not be retracted', { cause: String(cause) });
    }
  }

  clear(): void {
    this.#reads.clear();
    this.#dependencies.threadReads.clear();
    this.#deletions.clear();
  }

  async #retract(
    reads: readonly ReadPosition[],
    deletions: readonly Deletion[],
    affected: readonly Member[],
    people: ReadonlyMap<string, Recipient>,
  ): Promise<void> {
    const { tables, live, clock, sending, deliver } = this.#dependencies;
    const read = await tables.findAlreadyRead(reads);
    const deleted = await tables.retractDeleted(deletions, affected);
    const users = [...new Set([...read, ...deleted].map(({ user }) => user))];
    if (users.length === 0) return;
    const nowMs = clock.nowMs();
    const [badges, connected] = await Promise.all([tables.badges(users), live.getDevices(read)]);
    // Skip connected clients, which are notified of the read over their connection.
    const offline = read.filter(
      (one) => connected.get(one.user)?.some(({ device }) => device === one.device) !== true,
    );
    const findTarget = (one: Delivery): PushTarget | undefined =>
      people.get(one.user)?.targets.find(({ device }) => device === one.device);
    // If a push does not result in a visible notification, Chrome counts it against a small budget, and shows its own
    // notification once the budget runs out (push_messaging_notification_manager.cc in Chromium). That is only worth it
    // for removing deleted text.
    const allowed = offline.filter(
      (one) => one.hasOthers || findTarget(one)?.provider !== 'webpush',
    );
    const pushes = [...allowed, ...deleted].flatMap((one) => {
      const target = findTarget(one);
      const delivery: Delivery = { ...one, kind: 'read', timeMs: nowMs };
      return target === undefined || !supportsSilentPush(target) ? [] : [{ delivery, target }];
    });
    const own = await tables.add(
      pushes.map(({ delivery }) => ({ ...delivery, ...sending(nowMs) })),
    );
    for (const { delivery, target } of pushes)
      if (own.has(getDeliveryKey(delivery))) {
        const { conversation, sequence, user } = delivery;
        deliver(delivery, target, buildReadPush(conversation, sequence, badges.get(user)));
      }
  }
}
