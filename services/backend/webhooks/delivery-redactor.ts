/** Removes deleted content and erased users' data from stored deliveries. Every operation is idempotent. */
import { decodeId, encodeUuid } from '../../../core/ids.ts';
import type { Database, Value } from '../../../platform/database/database.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import { readBytes, readNumber, readText, readUserId } from '../../../platform/database/rows.ts';
import type { TopicEvent } from '../events/contract.ts';
import { listUsers } from '../events/event-audience.ts';
import {
  getDeletedRange,
  redactContent,
  redactUser,
  type EventCopy,
} from '../events/event-redaction.ts';
import { SCHEMA } from './webhook-schema.ts';
import { FIND_ERASED } from '../../accounts/identity/erasure/pg-erasures.ts';

interface Redaction {
  readonly name: string;
  /** Selects the deliveries, with `values` as its parameters. */
  readonly condition: string;
  readonly values: readonly Value[];
  /** The user to remove from `user_ids`. With null, `content_sequence` is cleared instead. */
  readonly user: string | null;
  readonly redact: (event: EventCopy) => EventCopy | undefined;
}

const ROWS_AT_ONCE = 200;
/** Skips a row that a concurrent redaction has changed. The next pass selects that row again. */
const UNCHANGED = `d.webhook_id = r.webhook_id and d.number = r.number and d.xmin::text = r.version`;
const REWRITE = `with r as (
    select * from json_to_recordset($1::json) as r (webhook_id uuid, number bigint, version text, body text)),
  removed as (delete from ${SCHEMA}.deliveries d using r where ${UNCHANGED} and r.body is null)
  update ${SCHEMA}.deliveries d set body = decode(r.body, 'base64'), user_ids = array_remove(user_ids, $2::uuid),
    content_sequence = case when $2::uuid is not null then content_sequence end
  from r where ${UNCHANGED} and r.body is not null`;

export class DeliveryRedactor {
  readonly #database: Database;
  readonly #createCipher: (wrappedKey: Uint8Array) => FieldCipher;

  constructor(database: Database, createCipher: (wrappedKey: Uint8Array) => FieldCipher) {
    this.#database = database;
    this.#createCipher = createCipher;
  }

  /** Call this after storing the events and before committing their topic position. */
  async applyEvents(events: readonly TopicEvent[]): Promise<void> {
    for (const event of events) {
      const range = getDeletedRange(event);
      if (range === undefined) continue;
      await this.#rewrite({
        name: 'webhook_by_content',
        condition: 'topic = $1 and key = $2 and content_sequence between $3 and $4',
        values: [event.topic, event.key, ...range],
        user: null,
        redact: redactContent,
      });
    }
    // An event can carry a cached external ID after the erasure has started.
    await this.applyErasures(listUserUuids(events));
  }

  /** Ignores the users who are not erased. */
  async applyErasures(userUuids: readonly string[]): Promise<void> {
    if (userUuids.length === 0) return;
    for (const row of await this.#database.query(FIND_ERASED, [userUuids])) {
      const user = readText(row, 'user_id');
      await this.#rewrite({
        name: 'webhook_by_user',
        condition: 'user_ids @> array[$1::uuid]',
        values: [user],
        user,
        redact: (event) => redactUser(event, readUserId(row), row['messages'] === true),
      });
    }
  }

  async #rewrite({ name, condition, values, user, redact }: Redaction): Promise<void> {
    const text = `select webhook_id, number, d.xmin::text as version, event_id, body, body_key
      from ${SCHEMA}.deliveries d join ${SCHEMA}.webhooks using (webhook_id) where ${condition} limit ${ROWS_AT_ONCE}`;
    for (;;) {
      const rows = await this.#database.query({ name, text, isRead: true }, values);
      if (rows.length === 0) return;
      const changes = rows.map((row) => {
        const cipher = this.#createCipher(readBytes(row, 'body_key'));
        const eventId = readText(row, 'event_id');
        // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `buildBody` wrote this value
        const stored = JSON.parse(
          String(cipher.open(eventId, readBytes(row, 'body'))),
        ) as EventCopy;
        const event = redact(stored);
        return {
          webhook_id: readText(row, 'webhook_id'),
          number: readNumber(row, 'number'),
          version: readText(row, 'version'),
          body: event && cipher.seal(eventId, JSON.stringify(event)).toString('base64'),
        };
      });
      await this.#database.query({ name: 'webhook_redact', text: REWRITE }, [
        JSON.stringify(changes),
        user,
      ]);
    }
  }
}

export function listUserUuids(events: readonly TopicEvent[]): readonly string[] {
  return [...listUsers(events)].flatMap((userId) => {
    const raw = decodeId('usr', userId);
    return raw === undefined ? [] : [encodeUuid(raw)];
  });
}
