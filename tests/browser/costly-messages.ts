/** Valid messages of the maximum size that are expensive to render. */
import type { Entity, Text } from '@parley/sdk';
import { encodeContent } from '../../api/codecs/request-codecs.ts';
import { BODY_CODE_POINTS_MAX as LENGTH, CONTENT_BYTES_MAX } from '../../api/validation/limits.ts';

const LANGUAGES =
  'bash cpp csharp css diff go java js json kotlin php python ruby rust sql ts xml yaml'.split(' ');
const STYLES = ['bold', 'italic', 'strike', 'code'];

export const PLAIN_TEXT: Text = {
  body: fill('The tide turns at eight, so bring the rope and a map. '),
};

export function createCostlyMessages(): Record<string, Text> {
  const { body } = PLAIN_TEXT;
  const table = fill(
    `${'a|'.repeat(20)}\n${'-|'.repeat(20)}\n${`${'1|'.repeat(20)}\n`.repeat(200)}`,
  );
  const nest = (i: number): Entity => ({ type: 'bold', offset: i, length: LENGTH - 2 * i });
  const createCode = (unit: string, language: string): Text =>
    format(fill(`${fill(unit, 498)}\n`), 1, () => ({ type: 'pre', length: LENGTH, language }));
  return {
    'nested styles': format(body, 4_000, nest),
    'staggered styles': format(body, 4_000, (i) => ({
      type: STYLES[i % 4] ?? '',
      offset: i,
      length: 4_000,
    })),
    'alternating styles': format(body, 4_000, (i) => ({
      type: STYLES[i % 4] ?? '',
      offset: 2 * i,
      length: 1,
    })),
    'identical entities': format(body, 6_500, () => ({ type: 'pre', length: 1 })),
    lines: { body: fill('a\n') },
    'list items': format(fill('a\n'), 1, () => ({ type: 'bullet', length: LENGTH })),
    'nested lists': format(
      fill(Array.from({ length: 125 }, (_, i) => `${' '.repeat(i)}- a\n`).join('')),
      1,
      () => ({ type: 'bullet', length: 3 }),
    ),
    headings: format(fill('# a\n'), 2_000, (i) => ({ type: 'bold', offset: 4 * i + 2, length: 1 })),
    quotes: format(body, 4_000, (i) => ({ type: 'quote', offset: i, length: 1 })),
    cards: format(body, 3_500, (i) => ({ type: 'card_red', offset: i, length: 1 })),
    'table cells': { body: table },
    'styled table cells': format(table, 4_000, nest),
    tables: { body: fill('a\n-|\n\n') },
    links: format(body, 1_900, (i) => ({
      type: 'link',
      offset: 2 * i,
      length: 1,
      url: 'https://a.test',
    })),
    addresses: { body: fill('a.co ') },
    'address with punctuation': { body: `${'https://a.test/'.padEnd(LENGTH - 1, '.')}a` },
    mentions: format(body, 1_300, (i) => ({
      type: 'mention',
      offset: 2 * i,
      length: 1,
      userId: `usr_01mb74ge0jfhvbsmvnmxkw${1_000 + (i % 500)}`,
    })),
    'emoji names': format(fill(':zz: '), 80, (i) => ({
      type: 'bold',
      offset: 100 * i,
      length: 100,
    })),
    emoji: { body: fill('😀🎉👍🚀') },
    'mixed directions': { body: fill('aא1ب') },
    'styled mixed directions': format(fill('aא1ب'), 4_000, (i) => ({
      type: 'bold',
      offset: 2 * i,
      length: 1,
    })),
    'mixed scripts': { body: fill('a😀字कิب') },
    'combining marks': { body: 'a'.padEnd(LENGTH, '\u0301\u0316') },
    'skin tones': { body: fill('🏽') },
    'styled skin tones': format(fill('🏽'), 400, (i) => ({
      type: 'strike',
      offset: 40 * i,
      length: 20,
    })),
    'joined emoji': { body: fill('👩🏽\u200d') },
    'code blocks': format(fill('a(1) '), 2_000, (i) => ({
      type: 'pre',
      offset: 4 * i,
      length: 4,
      language: LANGUAGES[i % LANGUAGES.length] ?? '',
    })),
    'code tokens': createCode('1,', 'ts'),
    'code that backtracks': createCode('a ', 'csharp'),
  };
}

function fill(unit: string, length = LENGTH): string {
  return Array.from(unit.repeat(Math.ceil((2 * length) / unit.length)))
    .slice(0, length)
    .join('');
}

/** Adds as many of the `count` entities as fit in a message. */
function format(body: string, count: number, create: (i: number) => Entity): Text {
  const text = { body, entities: Array.from({ length: count }, (_, i) => create(i)) };
  // The encoder accepts omitted fields.
  while (encodeContent({ message: { text } } as never).length > CONTENT_BYTES_MAX)
    text.entities.length -= 20;
  return text;
}
