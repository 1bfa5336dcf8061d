/**
 * A snapshot of the top of the conversation list as it was last shown. On the next startup, it is displayed while the
 * client loads. The snapshot belongs to a single user and is deleted when that user signs out. It is stored in
 * localStorage so that the page can read it synchronously.
 */

import type { Layout } from '@parley/react/internal/ui/layout.ts';

/** A text node, or an element with its attributes and children. */
export type SerializedNode =
  | string
  | readonly [
      name: string,
      attributes: Readonly<Record<string, string>>,
      ...inside: SerializedNode[],
    ];

export interface Snapshot {
  readonly userId: string;
  /** Identifies the build and language, because both affect how the list is rendered. */
  readonly form: string;
  readonly layout: Layout;
  /** The day that the displayed times are relative to. */
  readonly day: string;
  readonly parts: readonly SerializedNode[];
}

export const KEY = 'parley.list';
/** The sidebar's sections, which include the names of the user's folders. */
export const SECTIONS_KEY = 'parley.sections';
const HTML = 'http://www.w3.org/1999/xhtml';
const SVG = 'http://www.w3.org/2000/svg';

export function clearSnapshot(): void {
  localStorage.removeItem(KEY);
  localStorage.removeItem(SECTIONS_KEY);
}

/** Returns the list pane to insert into the page, or undefined if there is no snapshot for this user and layout. */
export function renderSnapshot(userId: string, layout: Layout): DocumentFragment | undefined {
  const kept = parseMatchingSnapshot(localStorage.getItem(KEY), { userId, form: getBuildKey() });
  if (kept?.layout !== layout) return undefined;
  const list = document.createDocumentFragment();
  list.append(...kept.parts.map((part) => createNode(part, HTML)));
  if (kept.day !== getDayKey()) for (const time of list.querySelectorAll('.when')) time.remove();
  return list;
}

export function parseMatchingSnapshot(
  text: string | null,
  reader: Pick<Snapshot, 'userId' | 'form'>,
): Snapshot | undefined {
  const kept = parseSnapshot(text);
  return kept?.userId === reader.userId && kept.form === reader.form ? kept : undefined;
}

export function parseSnapshot(text: string | null): Snapshot | undefined {
  try {
    return (JSON.parse(text ?? 'null') as Snapshot | null) ?? undefined;
  } catch {
    return undefined;
  }
}

/** The script's file name identifies the build, because it is derived from the build's entire contents. */
export function getBuildKey(): string {
  const script = document.querySelector<HTMLScriptElement>('script[src*="/start-"]');
  return `${script?.src} ${document.documentElement.lang}`;
}

export function getDayKey(): string {
  const now = new Date();
  return `${now.toDateString()} ${now.getTimezoneOffset()}`;
}

function createNode(drawn: SerializedNode, outer: string): Node {
  if (typeof drawn === 'string') return document.createTextNode(drawn);
  const [name, attributes, ...inside] = drawn;
  const space = name === 'svg' ? SVG : outer;
  const element = document.createElementNS(space, name) as HTMLElement;
  // The content security policy forbids style attributes.
  for (const [attribute, value] of Object.entries(attributes))
    if (attribute === 'style') element.style.cssText = value;
    else element.setAttribute(attribute, value);
  element.append(...inside.map((each) => createNode(each, space)));
  return element;
}
