/** Parses the `from:`, `in:`, `has:`, `before:` and `after:` filters of a search. This module is pure. */
import { normalizeNumber } from '@parley/sdk/portable/text/typed-input';

type FilterName = 'from' | 'in' | 'has' | 'before' | 'after';

export interface ParsedSearch {
  /** The words and quoted phrases, without the filters. */
  text: string;
  hasFilters: boolean;
  from?: string;
  in?: string;
  kind?: 'file' | 'link' | 'media';
  /** Both bounds are inclusive instants that exclude the named day in the local time zone. */
  before?: Date;
  after?: Date;
  error?: FilterName | 'repeated' | 'range';
}

const TOKEN = /(from|in|has|before|after):[@#]?(?:["“„]([^"“”]*)["“”]?|(\S*))|"[^"]*"?|\S+/gi;

export function parseSearch(input: string): ParsedSearch {
  const parsed: ParsedSearch = { text: '', hasFilters: false };
  const words: string[] = [];
  const seen = new Set<FilterName>();
  for (const [token, prefix, quoted, bare = ''] of input.matchAll(TOKEN)) {
    if (prefix === undefined) {
      words.push(token);
      continue;
    }
    const name = prefix.toLowerCase() as FilterName;
    const filter = parseFilter(name, (quoted ?? bare).trim());
    Object.assign(parsed, seen.has(name) ? { error: 'repeated' } : (filter ?? { error: name }));
    seen.add(name);
  }
  if (parsed.after && parsed.before && parsed.after > parsed.before) parsed.error = 'range';
  return { ...parsed, text: words.join(' '), hasFilters: seen.size > 0 };
}

function parseFilter(name: FilterName, value: string): Partial<ParsedSearch> | undefined {
  if (value === '') return undefined;
  if (name === 'from' || name === 'in') return { [name]: value };
  if (name === 'has') {
    const kind = value.toLowerCase().replace(/s$/, '');
    if (/^(?:media|image|photo|video)$/.test(kind)) return { kind: 'media' };
    return kind === 'file' || kind === 'link' ? { kind } : undefined;
  }
  const date = normalizeNumber(value);
  if (!/^2\d{3}-\d\d-\d\d$/.test(date)) return undefined;
  const [year = 0, month = 0, day = 0] = date.split('-').map(Number);
  const start = new Date(year, month - 1, day);
  if (start.getMonth() !== month - 1) return undefined;
  return name === 'before'
    ? { before: new Date(start.getTime() - 1) }
    : { after: new Date(year, month - 1, day + 1) };
}
