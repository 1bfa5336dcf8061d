/**
 * Sends a group's name and description to members who may lack them, because they are new, have re-created the group or
 * have asked. The server does not know these values. The member who added the new members sends the update. If that
 * member's device is unavailable, another member's device sends it instead.
 */
import type { ConversationId, Sequence } from '../protocol/contract.ts';
import { getOrigin } from '../protocol/group-info-versions.ts';
import { canSendUpdate, sendUpdateOnce } from './group-info.ts';
import type { EncryptionContext } from './encryption-interface.ts';
import type { SealedRecords } from './sealed-records.ts';

const SOON_MS = 200;
/** The other members wait longer, with staggered delays, so that only one of them sends the update. */
const LATER_MS = 3_000;
const SPREAD_MS = 1_000;
const SPREAD_MAX = 30;

export class GroupInfoSender {
  readonly #context: EncryptionContext;
  readonly #records: SealedRecords;
  readonly #waiting = new Map<ConversationId, () => void>();
  /** For each conversation, the latest row that added members and for which this device has already sent the update. */
  readonly #sentThrough = new Map<ConversationId, Sequence>();

  constructor(context: EncryptionContext, records: SealedRecords) {
    this.#context = context;
    this.#records = records;
  }

  /** Checks whether the conversation has new members. */
  check(id: ConversationId): void {
    if (this.#waiting.has(id) || !this.#shouldSend(id)) return;
    const { client } = this.#context;
    const isOwn = this.#records.peek(id)?.came?.by === client.me();
    const others = Math.min(client.getLog(id)?.resource.memberCount ?? 0, SPREAD_MAX);
    const ms = isOwn ? SOON_MS : LATER_MS + client.host.random() * SPREAD_MS * others;
    const cancel = client.host.after(ms, () => {
      this.#waiting.delete(id);
      if (this.#shouldSend(id)) this.#send(id);
    });
    this.#waiting.set(id, cancel);
  }

  stop(): void {
    for (const cancel of this.#waiting.values()) cancel();
    this.#waiting.clear();
    this.#sentThrough.clear();
  }

  #shouldSend(id: ConversationId): boolean {
    const { client } = this.#context;
    const { name, description, came } = this.#records.peek(id) ?? {};
    const resource = client.getLog(id)?.resource;
    if (came === undefined || resource === undefined || !canSendUpdate(resource)) return false;
    if (!client.isReady() || !client.mayWrite() || this.#sentThrough.get(id) === came.row)
      return false;
    return [name, description].some(
      (sentThrough) => sentThrough !== undefined && sentThrough.row < came.row,
    );
  }

  #send(id: ConversationId): void {
    const { client } = this.#context;
    const { name, description, came } = this.#records.peek(id) ?? {};
    this.#sentThrough.set(id, came?.row ?? 0);
    const update = {
      fields: [],
      ...(name === undefined ? {} : { name: name.text }),
      ...(description === undefined ? {} : { description: description.text }),
      since: {
        ...(name && { name: getOrigin(name) }),
        ...(description && { description: getOrigin(description) }),
      },
    };
    // If this fails, another member will send the update, or this device will after it restarts.
    sendUpdateOnce(client, id, update);
  }
}
