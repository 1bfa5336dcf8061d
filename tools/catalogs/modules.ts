/** Generates the type of each catalog's strings from its English messages. */
import { basename } from 'node:path';
import { parseKey } from '../../core/portable/i18n/catalog.ts';
import { type Catalog, CATALOGS, listMessages, readCatalog } from './catalogs.ts';

const TYPES: Readonly<Record<string, string>> = {
  text: 'string',
  code: 'string',
  optional: 'string | undefined',
  list: 'readonly string[]',
};
/** A released override can declare this parameter with the narrower type. */
const ROLE = "'owner' | 'admin' | 'member' | 'guest'";

export function generateCatalogModules(): [path: string, text: string][] {
  return CATALOGS.map((catalog) => [`${catalog.folder}.gen.ts`, generateModule(catalog)]);
}

function generateModule(catalog: Catalog): string {
  const languages = readCatalog(catalog);
  const english = languages['en'] ?? {};
  const folder = basename(catalog.folder);
  const ids = Object.keys(languages).map((id) => [id, `${id.replaceAll('-', '')}Messages`]);
  const values = catalog.isBundled
    ? [
        ...ids.map(
          ([id, name]) => `import ${name} from './${folder}/${id}.json' with { type: 'json' };`,
        ),
        `export const MESSAGES: Readonly<Record<string, object>> = { ${ids.map(([id, name]) => `'${id}': ${name}`).join(', ')} };`,
      ]
    : [`export const MESSAGE_COUNT = ${listMessages(english).length};`];
  return `/** Generated from ${folder}/ by \`npm run generate\`; do not edit. */
${values.join('\n')}

export type Messages = ${describe(english, [], catalog.lookups?.split(/\s+/) ?? [])};
`;
}

function describe(value: unknown, path: readonly string[], lookups: readonly string[]): string {
  if (typeof value !== 'object' || value === null) {
    const [, ...parameters] = parseKey(path.at(-1) ?? '');
    const list = parameters.map(
      ([name, type]) =>
        `${name}: ${name === 'role' && type === 'code' ? ROLE : (TYPES[type] ?? type)}`,
    );
    return list.length > 0 ? `(${list.join(', ')}) => string` : 'string';
  }
  const members = Object.entries(value)
    .filter(([key]) => key !== 'grammar')
    .map(([key, member]) => [parseKey(key)[0], describe(member, [...path, key], lookups)] as const);
  const types = members.map(([, type]) => type);
  if (Array.isArray(value)) return `[${types.join(', ')}]`;
  if (lookups.includes(path.join('.')))
    return `Readonly<Record<string, ${[...new Set(types)].join(' | ')}>>`;
  const indent = '  '.repeat(path.length);
  const lines = members.map(
    ([name, type]) => `${indent}  ${/^\w+$/.test(name) ? name : `'${name}'`}: ${type};\n`,
  );
  return `{\n${lines.join('')}${indent}}`;
}
