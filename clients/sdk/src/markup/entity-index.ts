/** Looks up entities by position in constant time, however many there are and however they overlap. */
import type { Entity, Text } from '../protocol/contract.ts';
import { HEADING_MARKER } from '../../../../core/portable/markup/parser.ts';

export interface Span {
  readonly from: number;
  readonly to: number;
}

/** Entities of one layer exclude each other. The one that starts first wins. */
export type Layer = (typeof STYLES)[number] | 'link' | 'channel' | 'mention' | 'block' | 'card';

export const STYLES = ['bold', 'italic', 'strike', 'code'] as const;

const LAYER = /^(?:(?:bold|italic|strike|code|link|channel)$|mention|card(?=_|$))/;
const BLOCK = /^(?:pre|quote|bullet|number)$/;

export class EntityIndex {
  readonly body: string;
  /** For each layer, the entity at each position. */
  readonly #layers = new Map<string, (Entity | undefined)[]>();
  readonly #edges = new Set<number>();
  /** The bold entities that end with a line, by offset. */
  readonly #boldLineEnds = new Map<number, Entity[]>();

  /** Entities are clipped to the body, so a caller can shorten the body alone. */
  constructor({ body, entities = [] }: Text) {
    this.body = body;
    const inBody = entities.filter(({ offset = 0 }) => offset >= 0 && offset < body.length);
    for (const entity of inBody.sort((a, b) => (a.offset ?? 0) - (b.offset ?? 0)))
      this.#add(entity);
  }

  find(layer: Layer, at: number): Entity | undefined {
    return this.#layers.get(layer)?.[at];
  }

  /** Returns the first position after `from` at which any layer changes, or `to`. */
  findEdge({ from, to }: Span): number {
    if (this.#edges.size > 0)
      for (let at = from + 1; at < to; at++) if (this.#edges.has(at)) return at;
    return to;
  }

  /** Returns the bold entity that makes a heading of the line that starts at `from`. */
  findHeading(from: number): Entity | undefined {
    if (this.body[from] !== '#') return undefined;
    const [line = ''] = this.body.slice(from).split('\n', 1);
    const mark = HEADING_MARKER.exec(line)?.[0].length;
    if (mark === undefined) return undefined;
    return this.#boldLineEnds
      .get(from + mark)
      ?.find((entity) => this.toSpan(entity).to === from + line.length);
  }

  toSpan({ offset = 0, length = 0 }: Entity): Span {
    return { from: offset, to: Math.min(offset + length, this.body.length) };
  }

  #add(entity: Entity): void {
    const { type } = entity;
    const { from, to } = this.toSpan(entity);
    const name = BLOCK.test(type) ? 'block' : LAYER.exec(type)?.[0];
    if (name === undefined || to <= from) return;
    if (type === 'bold' && (this.body[to] ?? '\n') === '\n') {
      const others = this.#boldLineEnds.get(from) ?? [];
      others.push(entity);
      this.#boldLineEnds.set(from, others);
    }
    const layer = this.#layers.get(name) ?? [];
    if (to <= layer.length) return;
    this.#layers.set(name, layer);
    this.#edges.add(Math.max(from, layer.length)).add(to);
    while (layer.length < to) layer.push(layer.length < from ? undefined : entity);
  }
}
