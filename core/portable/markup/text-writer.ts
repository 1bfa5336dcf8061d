/** Builds, joins and splits text with entities. Offsets are UTF-16 units. */
import { findGraphemeStart } from '../text/text-cleanup.ts';
import { withoutQuotedGroupMentions } from './parser.ts';

/** Like a message entity, except that a mention identifies the user by their key in the source system. */
export interface TextEntity {
  readonly type: string;
  readonly offset: number;
  readonly length: number;
  readonly person?: string;
  readonly conversation?: string;
  readonly userGroupId?: string;
  readonly url?: string;
  readonly language?: string;
}

export interface FormattedText {
  readonly body: string;
  readonly entities: readonly TextEntity[];
}

/** Text is split at a line or word boundary if there is one within this distance of the limit. */
const BREAK_DISTANCE_MAX = 1000;
/** Leaves room for 8,000 characters of text while keeping each part under the 64 KiB message size limit. */
const ENTITY_BYTES_MAX = 36_000;
const ENTITY_OVERHEAD_BYTES = 24;
const USER_ID_BYTES = 32;

export class TextWriter {
  #body = '';
  #separator = '';
  #endsLine = true;
  readonly #entities: TextEntity[] = [];

  get length(): number {
    return this.#body.length;
  }

  write(text: string): void {
    if (text === '') return;
    this.#body += this.#separator + text;
    this.#separator = '';
    this.#endsLine = text.endsWith('\n');
  }

  append({ body, entities }: FormattedText): void {
    this.write(body);
    const start = this.#body.length - body.length;
    for (const entity of entities)
      this.#entities.push({ ...entity, offset: start + entity.offset });
  }

  /** Inserts the separator before the next text, unless that text already starts a new line. */
  separate(separator = '\n'): void {
    if (!this.#endsLine && !this.#separator.startsWith('\n')) this.#separator = separator;
  }

  /** Applies the entity to any text that `write` adds. */
  within(
    entity: Pick<
      TextEntity,
      'type' | 'userGroupId' | 'person' | 'conversation' | 'url' | 'language'
    >,
    write: () => void,
  ): void {
    const offset = this.#body.length + this.#separator.length;
    const place = this.#entities.length;
    write();
    const length = this.#body.length - offset;
    if (length > 0) this.#entities.splice(place, 0, { ...entity, offset, length });
  }

  /** Entities are in text order, outermost first. */
  build(): FormattedText {
    return { body: this.#body, entities: withoutQuotedGroupMentions(this.#entities) };
  }
}

/** Joins texts with line breaks, skipping empty ones. A blank line keeps a text out of the table that precedes it. */
export function joinLines(texts: readonly FormattedText[]): FormattedText {
  const parts = texts
    .filter(({ body }) => body !== '')
    .map((text, i, all) =>
      text.body.endsWith('|') && /^.*\|/.test(all[i + 1]?.body ?? '')
        ? { ...text, body: `${text.body}\n` }
        : text,
    );
  let start = 0;
  const entities = parts.flatMap(({ body, entities: own }) => {
    const moved = own.map((entity) => ({ ...entity, offset: entity.offset + start }));
    start += body.length + 1;
    return moved;
  });
  return { body: parts.map(({ body }) => body).join('\n'), entities };
}

/**
 * Converts to plain text, for fields that do not support entities. A link's URL is appended after its label, unless the
 * label is the URL.
 */
export function toPlainText({ body, entities }: FormattedText): string {
  return entities.reduceRight((text, { offset, length, url }) => {
    const end = offset + length;
    const label = body.slice(offset, end);
    if (url === undefined || [url, url.replace(/^\w+:\/*/, '')].includes(label)) return text;
    return `${text.slice(0, end)} (${url})${text.slice(end)}`;
  }, body);
}

/** Splits a text into parts that each fit into a message and have at most `max` UTF-16 units. Stops after `partsMax`. */
export function splitText(
  text: FormattedText,
  max: number,
  partsMax: number = Infinity,
): readonly FormattedText[] {
  const { body } = text;
  const parts: FormattedText[] = [];
  for (let from = 0; from < body.length || parts.length === 0;) {
    const limit = from + computeFittingLength(sliceEntities(text, from, from + max), max);
    const to =
      limit >= body.length ? body.length : from + findBreak(body.slice(from), limit - from);
    parts.push({ body: body.slice(from, to), entities: sliceEntities(text, from, to) });
    if (parts.length === partsMax) break;
    from = to;
  }
  return parts;
}

function sliceEntities({ entities }: FormattedText, from: number, to: number): TextEntity[] {
  return entities
    .filter(({ offset, length }) => offset < to && offset + length > from)
    .map((entity) => {
      const start = Math.max(entity.offset, from);
      const end = Math.min(entity.offset + entity.length, to);
      return { ...entity, offset: start - from, length: end - start };
    });
}

/** A large number of links can exceed the message size limit even if their labels are short. */
function computeFittingLength(entities: readonly TextEntity[], max: number): number {
  let bytes = 0;
  for (const { offset, url = '', userGroupId, person: user, conversation } of entities) {
    bytes += ENTITY_OVERHEAD_BYTES + (url === '' ? 0 : new TextEncoder().encode(url).length);
    if ((user ?? userGroupId ?? conversation) !== undefined) bytes += USER_ID_BYTES;
    if (bytes > ENTITY_BYTES_MAX && offset > 1) return offset;
  }
  return max;
}

function findBreak(text: string, max: number): number {
  const head = text.slice(0, max);
  for (const sign of ['\n', ' ']) {
    const near = head.lastIndexOf(sign);
    if (near > 0 && near >= max - BREAK_DISTANCE_MAX) return findGraphemeStart(text, near + 1);
  }
  return findGraphemeStart(text, max);
}
