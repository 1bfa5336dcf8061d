/** Splits a message's text at the edges of its entities, without comparing each entity with each run. */
import type { Entity, Text } from '@parley/sdk';
import { canReorder } from '../i18n/catalog.ts';

interface TextRun {
  readonly text: string;
  /** At most one entity of each type. */
  readonly entities: readonly Entity[];
}

/** The text after this many runs is plain. */
const RUNS_MAX = 1_000;

/** Ignores the entities whose type is not in `types`. */
export function splitRuns(
  { body, entities = [] }: Text,
  types: { has(type: string): boolean },
): TextRun[] {
  const pending = entities
    .filter(({ type }) => types.has(type))
    .sort((a, b) => (b.offset ?? 0) - (a.offset ?? 0));
  const latest = new Map<string, Entity>();
  const runs: TextRun[] = [];
  let at = 0;
  while (at < body.length && runs.length < RUNS_MAX) {
    let next = pending.at(-1);
    for (; next !== undefined; pending.pop(), next = pending.at(-1)) {
      if (getEnd(next) <= getEnd(latest.get(next.type))) continue;
      if ((next.offset ?? 0) > at) break;
      latest.set(next.type, next);
    }
    const active = [...latest.values()].filter((entity) => getEnd(entity) > at);
    const end = Math.min(next?.offset ?? body.length, ...active.map(getEnd));
    runs.push({ text: body.slice(at, end), entities: active });
    at = end;
  }
  return at < body.length ? [...runs, { text: body.slice(at), entities: [] }] : runs;
}

/** The outermost type comes first. */
const ISOLATED = ['link', 'code', 'channel', 'mention', 'mention_group'];

/** Keeps links, code and mentions from reordering the sentence around them, or from setting its direction. */
export function isolateRuns(runs: TextRun[], language: string): TextRun[] {
  if (!runs.some(({ text }) => canReorder(text, language))) return runs;
  const owners = runs.map(
    ({ entities }) => ISOLATED.flatMap((type) => entities.filter((each) => each.type === type))[0],
  );
  return runs.map((run, i) => {
    const mark = (other: number, control: string): string =>
      owners[i] && owners[i] !== owners[other] ? control : '';
    return { ...run, text: mark(i - 1, '\u2068') + run.text + mark(i + 1, '\u2069') };
  });
}

function getEnd(entity: Entity | undefined): number {
  return (entity?.offset ?? 0) + (entity?.length ?? 0);
}
