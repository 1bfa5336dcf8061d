/** Deleted and expired messages, whose notifications must be retracted. */
import { BoundedSet } from '../../core/bounded-map.ts';
import type { FetchedNotice } from './notice-fetcher.ts';
import { SCHEMA } from './push-schema.ts';

export interface Deletion {
  /** UUID. */
  readonly conversation: string;
  readonly sequence: number;
}

/**
 * Marks the notifications for deleted messages as retracted, and returns those that are still displayed on a device. A
 * device displays only the newest notification for each conversation.
 */
export const RETRACT_DELETED: string = `with gone as (update ${SCHEMA}.deliveries d set state = 'read'
    from json_to_recordset($1::json) as r (conversation uuid, sequence bigint)
    where d.conversation_id = r.conversation and d.sequence = r.sequence
      and d.kind = 'message' and d.state = 'taken' returning d.*)
  select * from gone g where not exists (select 1 from ${SCHEMA}.deliveries n
    where n.device_id = g.device_id and n.conversation_id = g.conversation_id
      and n.kind = 'message' and n.sequence > g.sequence and n.state in ('taken', 'sending'))`;

const REMEMBERED_MAX = 10_000;

/** A message may be deleted before the push service responds, so responses are checked against this set of recent deletions. */
export class RecentDeletions {
  readonly #keys = new BoundedSet<string>(REMEMBERED_MAX);

  /** Records and returns the deletions in these notices. */
  add(found: readonly FetchedNotice[]): readonly Deletion[] {
    const deletions = found.flatMap(({ conversation, notice }) =>
      notice.deleted.map((sequence) => ({ conversation, sequence })),
    );
    for (const deletion of deletions) this.#keys.add(toKey(deletion));
    return deletions;
  }

  has(message: Deletion): boolean {
    return this.#keys.has(toKey(message));
  }

  clear(): void {
    this.#keys.clear();
  }
}

function toKey({ conversation, sequence }: Deletion): string {
  return `${conversation} ${sequence}`;
}
