/**
 * Splits formatted text into blocks for display. Each block contains whole lines and is made up of pieces that each
 * have a single style.
 */
import type { Entity } from '@parley/sdk';
import { findLinks } from './links.ts';
import { LINE_MARKERS } from './parser.ts';

export interface Segment {
  readonly text: string;
  /** The entity types that apply to this piece: bold, italic, strike or code. */
  readonly styles: readonly string[];
  readonly href?: string;
  /** The ID of the linked channel. */
  readonly channel?: string;
  /** The mentioned user, or 'all' for everyone. */
  readonly mentions?: string;
  /** Set if the mention is of a user group. `mentions` is then 'all'. */
  readonly userGroup?: Entity;
}

export interface Block {
  readonly is: 'text' | 'pre' | 'quote' | 'bullet' | 'number';
  readonly pieces: readonly Segment[];
  /** For a numbered list item, the number that the author typed. */
  readonly mark?: string;
  readonly language?: string;
}

interface Span {
  readonly from: number;
  readonly to: number;
}

export interface FormattedText {
  readonly body: string;
  readonly entities?: readonly Entity[];
}

const BLOCKS: ReadonlySet<string> = new Set(['pre', 'quote', 'bullet', 'number']);

export function toBlocks(text: FormattedText): Block[] {
  const { body } = text;
  const blocks: Block[] = [];
  const plain = (from: number, to: number): void => {
    // Line breaks directly before or after a block are treated as part of that block.
    const start = from > 0 && body.charAt(from) === '\n' ? from + 1 : from;
    const end = to < body.length && body.charAt(to - 1) === '\n' ? to - 1 : to;
    if (start < end)
      blocks.push({ is: 'text', pieces: splitSegments(text, { from: start, to: end }) });
  };
  let at = 0;
  for (const entity of (text.entities ?? []).filter(({ type }) => BLOCKS.has(type))) {
    const { from, to } = toSpan(entity);
    // Other clients may send overlapping blocks. The first one wins.
    if (from < at) continue;
    plain(at, from);
    blocks.push(...entityToBlocks(text, entity));
    at = to;
  }
  plain(at, body.length);
  return blocks;
}

function entityToBlocks(text: FormattedText, entity: Entity): Block[] {
  const span = toSpan(entity);
  const is = entity.type as 'pre' | 'quote' | 'bullet' | 'number';
  const { language } = entity;
  if (is === 'pre')
    return [
      {
        is,
        ...(language ? { language } : {}),
        pieces: [{ text: text.body.slice(span.from, span.to), styles: [] }],
      },
    ];
  const lines = splitLines(text.body, span).map((line) => {
    const [mark = ''] = LINE_MARKERS[is].exec(text.body.slice(line.from, line.to)) ?? [];
    const pieces = splitSegments(text, { from: line.from + mark.length, to: line.to });
    return { is, pieces, mark: mark.trim() };
  });
  if (is !== 'quote') return lines;
  const pieces = lines.flatMap((line, i) =>
    i === 0 ? line.pieces : [{ text: '\n', styles: [] }, ...line.pieces],
  );
  return [{ is, pieces }];
}

function splitLines(body: string, { from, to }: Span): Span[] {
  const lines: Span[] = [];
  for (let at = from; at <= to; ) {
    const end = body.indexOf('\n', at);
    const stop = end === -1 || end > to ? to : end;
    lines.push({ from: at, to: stop });
    at = stop + 1;
  }
  return lines;
}

/** Splits the text at the start and end of every entity, so that entities can overlap in any way. */
function splitSegments({ body, entities = [] }: FormattedText, { from, to }: Span): Segment[] {
  const inside = entities.filter((entity) => {
    const span = toSpan(entity);
    return !BLOCKS.has(entity.type) && span.from < to && span.to > from;
  });
  const isTaken = (link: Span): boolean =>
    inside.some((entity) => {
      const span = toSpan(entity);
      return ['code', 'link'].includes(entity.type) && span.from < link.to && span.to > link.from;
    });
  const links = findLinks(body.slice(from, to))
    .map((link) => ({ ...link, from: link.from + from, to: link.to + from }))
    .filter((link) => !isTaken(link));
  const cuts = new Set([from, to]);
  for (const span of [...inside.map(toSpan), ...links])
    for (const cut of [span.from, span.to]) if (cut > from && cut < to) cuts.add(cut);
  const places = [...cuts].toSorted((a, b) => a - b);
  return places.slice(1).map((end, i) => {
    const start = places[i] ?? 0;
    const covers = (span: Span): boolean => span.from <= start && span.to >= end;
    const over = inside.filter((entity) => covers(toSpan(entity)));
    const channel = over.find(({ type }) => type === 'channel')?.conversationId;
    const link = over.find(({ type }) => type === 'link');
    const mention = over.find(({ type }) => type.startsWith('mention'));
    const href = sanitizeUrl(link?.url) ?? links.find(covers)?.href;
    return {
      text: body.slice(start, end),
      styles: over.map(({ type }) => type).filter((type) => STYLES.has(type)),
      ...(channel === undefined ? {} : { channel }),
      ...(href === undefined ? {} : { href }),
      ...(mention === undefined ? {} : { mentions: mention.userId ?? 'all' }),
      ...(mention?.userGroupId === undefined ? {} : { userGroup: mention }),
    };
  });
}

const STYLES: ReadonlySet<string> = new Set(['bold', 'italic', 'strike', 'code']);

/** Links can also come from other clients. The server already rejects URLs that a browser would execute. */
function sanitizeUrl(url: string | undefined): string | undefined {
  return url !== undefined && /^(https?|mailto):/i.test(url) && URL.canParse(url) ? url : undefined;
}

function toSpan({ offset = 0, length = 0 }: Entity): Span {
  return { from: offset, to: offset + length };
}
