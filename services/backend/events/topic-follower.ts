/**
 * Consumes a topic on behalf of an internal component. Events are committed once they have been processed. Uncommitted
 * events are redelivered.
 */
import type { TopicEvent } from './contract.ts';
import type { Topics } from './topics.ts';

interface FollowerOptions {
  readonly topics: Pick<Topics, 'read' | 'commit'>;
  readonly topic: string;
  /** Identifies the reader. */
  readonly group: string;
  readonly onEvents: (events: readonly TopicEvent[]) => Promise<void>;
}

/** The long-poll duration. On shutdown, the server only waits for a pending poll until its shutdown deadline. */
const READ_MS = 2_000;

export class TopicFollower {
  readonly #options: FollowerOptions;
  #committed = '';

  constructor(options: FollowerOptions) {
    this.#options = options;
  }

  /** Performs one read. Returns the number of events processed. */
  async poll(): Promise<number> {
    const { topics, topic, group, onEvents } = this.#options;
    const { events, position } = await topics.read(topic, group, READ_MS);
    if (events.length > 0) await onEvents(events);
    // The position may advance even without events. Commit it so that the same range is not scanned again.
    if (position !== this.#committed) await topics.commit(topic, group, position);
    this.#committed = position;
    return events.length;
  }
}
