/**
 * Facts are rows that the broker itself writes (created, member, update, trim). Their bodies are protobuf
 * `parley.v1.Content` like all other bodies, so readers do not need special handling and gateways can splice in every
 * row's body unchanged. Apply is pure and does not use a protobuf library, so the few fields are encoded by hand here.
 * facts.test.ts verifies them with the real codec.
 */
import { utf8 } from '../bytes.ts';
import type { ConversationProperties } from './command.ts';
import { encodeId } from '../ids.ts';
import { BODY_KIND, type BodyKind } from './row.ts';

/**
 * Do not reorder these, because the indexes are persisted. The names come from the API contract, and the first role is
 * the default.
 */
export const ROLES = ['member', 'owner', 'admin', 'guest'] as const;
export const ROLE = { member: 0, owner: 1, admin: 2, guest: 3 } as const;

const MEMBER_CHANGES = ['added', 'joined', 'left', 'removed', 'role'] as const;
export type MemberChange = (typeof MEMBER_CHANGES)[number];

/** The first row of a group. `users` contains raw IDs. */
interface CreatedFacts {
  readonly is: 'created';
  readonly name: string;
  readonly users: readonly Uint8Array[];
}

interface MemberFacts {
  readonly is: 'member';
  readonly change: MemberChange;
  readonly role: number;
  readonly by: Uint8Array;
  readonly users: readonly Uint8Array[];
}

/**
 * `fields` lists the names of the changed fields in lowerCamelCase, as in the API contract. The new values are in the
 * conversation resource.
 */
interface UpdateFacts {
  readonly is: 'update';
  readonly fields: readonly string[];
  readonly name: string;
  readonly closed: boolean;
  readonly properties?: Partial<ConversationProperties>;
}

interface TrimFacts {
  readonly is: 'trim';
  readonly from: number;
  readonly through: number;
  /** If true, the message remains in place and is marked as deleted. */
  readonly deleted: boolean;
}

export type Facts = CreatedFacts | MemberFacts | UpdateFacts | TrimFacts;

/** Returns the body kind and body of the row that records the facts. */
export function encodeFacts(facts: Facts): {
  readonly bodyKind: BodyKind;
  readonly body: Uint8Array;
} {
  const out = new ContentWriter();
  switch (facts.is) {
    case 'created':
      out.text(1, facts.name);
      out.users(2, facts.users);
      break;
    case 'member':
      out.users(1, facts.users);
      out.text(2, facts.change);
      out.text(3, ROLES[facts.role] ?? 'member');
      out.users(4, [facts.by]);
      break;
    case 'update':
      for (const field of facts.fields) out.text(1, field);
      out.text(2, facts.name);
      out.number(3, facts.closed ? 1 : 0);
      out.number(4, facts.properties?.messageTimerMs ?? 0);
      out.number(5, facts.properties?.channel === true ? 1 : 0);
      out.number(6, facts.properties?.archived === true ? 1 : 0);
      out.text(7, facts.properties?.topic ?? '');
      break;
    case 'trim':
      out.number(1, facts.from);
      out.number(2, facts.through);
      out.number(3, facts.deleted ? 1 : 0);
      break;
  }
  const bodyKind = BODY_KIND[facts.is];
  // Content's field numbers are the same as the body kinds (content.proto).
  const content = new ContentWriter();
  content.bytes(bodyKind, out.finish());
  return { bodyKind, body: content.finish() };
}

/** The subset of the protobuf wire format that facts need (tag, varint, length-delimited). */
class ContentWriter {
  readonly #out: number[] = [];

  number(field: number, value: number): void {
    if (value === 0) return;
    this.#varint(field * 8);
    this.#varint(value);
  }

  text(field: number, value: string): void {
    if (value !== '') this.bytes(field, utf8(value));
  }

  users(field: number, users: readonly Uint8Array[]): void {
    for (const user of users) this.bytes(field, utf8(encodeId('usr', user)));
  }

  bytes(field: number, value: Uint8Array): void {
    this.#varint(field * 8 + 2);
    this.#varint(value.length);
    for (const byte of value) this.#out.push(byte);
  }

  finish(): Uint8Array {
    return Uint8Array.from(this.#out);
  }

  #varint(value: number): void {
    let rest = value;
    while (rest >= 128) {
      this.#out.push((rest % 128) + 128);
      rest = Math.floor(rest / 128);
    }
    this.#out.push(rest);
  }
}
