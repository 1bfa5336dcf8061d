/** Serializes page elements so that they can be stored and rendered again. */
import { truncate } from '@parley/sdk/portable/text/text-cleanup';
import type { SerializedNode } from './snapshot.ts';

/** How much of an element to serialize: all of it, just the element without its children, or nothing. */
export type CaptureMode = 'whole' | 'empty' | 'none';

/** The maximum number of characters that a line can display. */
const TEXT_MAX = 200;

export function serializeElement(
  element: Element,
  shareOf: (element: Element) => CaptureMode,
): readonly SerializedNode[] {
  const share = shareOf(element);
  if (share === 'none') return [];
  const attributes = Object.fromEntries([...element.attributes].map((a) => [a.name, a.value]));
  const inside = share === 'empty' ? [] : [...element.childNodes];
  return [
    [
      element.localName,
      attributes,
      ...inside.flatMap((node) =>
        isElement(node)
          ? serializeElement(node, shareOf)
          : truncate(node.textContent ?? '', TEXT_MAX),
      ),
    ],
  ];
}

function isElement(node: Node): node is Element {
  return 'localName' in node;
}
