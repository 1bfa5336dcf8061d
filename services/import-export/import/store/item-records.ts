/**
 * Remembers the items that imports have stored, so that a later import neither restores one that a user deleted nor
 * undoes a user's choice. It keeps only keyed hashes.
 */
import { createHmac, hkdfSync } from 'node:crypto';
import type { Database } from '../../../../platform/database/database.ts';
import { readBytes } from '../../../../platform/database/rows.ts';
import { getCodec, type Plain } from '../../../../proto/codec.ts';
import {
  ImportedItemSchema,
  type ImportedItem,
} from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';

interface ItemRecord {
  readonly identity: Buffer;
  readonly content: Buffer;
}

const HASH_BYTES = 16;

export class ItemRecords {
  readonly #database: Pick<Database, 'query'>;
  readonly #key: Uint8Array;

  constructor(database: Pick<Database, 'query'>, secret: Uint8Array) {
    this.#database = database;
    this.#key = new Uint8Array(hkdfSync('sha256', secret, '', 'parley.import.records.v1', 32));
  }

  toRecord(source: string, item: Plain<ImportedItem>): ItemRecord {
    const { userId, thread, userData, scheduled, emoji, userGroup, photo } = item;
    const identity = [
      source,
      thread && [userId, thread.conversationId, thread.root],
      userData && [userId, userData.kind, userData.key],
      scheduled?.requestId,
      emoji?.name,
      userGroup?.handle,
      photo && userId,
    ];
    return {
      identity: this.#hash(JSON.stringify(identity)),
      content: this.#hash(getCodec(ImportedItemSchema).encode(item)),
    };
  }

  toFactRecord(source: string, fact: string): ItemRecord {
    return { identity: this.#hash(JSON.stringify([source, fact])), content: Buffer.alloc(0) };
  }

  /** Returns the recorded content of each item, or undefined if no import has stored it. */
  async find(records: readonly ItemRecord[]): Promise<readonly (Uint8Array | undefined)[]> {
    if (records.length === 0) return [];
    const text = 'select identity, content from import_records where identity = any($1)';
    const rows = await this.#database.query(
      { name: 'import_records_find', text, isRead: true, isReplanned: true },
      [records.map(({ identity }) => identity)],
    );
    const found = new Map(
      rows.map((row) => [
        Buffer.from(readBytes(row, 'identity')).toString('hex'),
        readBytes(row, 'content'),
      ]),
    );
    return records.map(({ identity }) => found.get(identity.toString('hex')));
  }

  async add(records: readonly ItemRecord[]): Promise<void> {
    if (records.length === 0) return;
    const text = `insert into import_records (identity, content)
      select * from unnest($1::bytea[], $2::bytea[]) on conflict do nothing`;
    await this.#database.query({ name: 'import_records_add', text }, [
      records.map(({ identity }) => identity),
      records.map(({ content }) => content),
    ]);
  }

  #hash(data: string | Uint8Array): Buffer {
    return createHmac('sha256', this.#key).update(data).digest().subarray(0, HASH_BYTES);
  }
}
