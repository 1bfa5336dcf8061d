/** Generates the type of each catalog's strings from its English messages. */
import { basename, posix } from 'node:path';
import { readCatalogFile, type Section, SHARED_FOLDER } from '../../clients/i18n/read-messages.ts';
import { mergeStrings, parseKey } from '../../core/portable/i18n/catalog.ts';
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
  const languages = readCatalog(catalog.folder);
  const shared: Partial<Record<Section, object>> = readCatalogFile(`${SHARED_FOLDER}/en.json`);
  const parts = [...(catalog.sections ?? []).map((section) => shared[section]), languages['en']];
  const english = parts.reduce<unknown>(mergeStrings, {}) as object;
  const folder = basename(catalog.folder);
  const ids = Object.keys(languages);
  const sharedPath = posix.relative(posix.dirname(catalog.folder), SHARED_FOLDER);
  const values = catalog.isBundled
    ? [
        ...importLanguages('MESSAGES', `./${folder}`, ids),
        ...(catalog.sections ? importLanguages('SHARED', sharedPath, ids) : []),
      ]
    : [`export const MESSAGE_COUNT = ${listMessages(english).length};`];
  return `/** Generated from ${folder}/ by \`npm run generate\`; do not edit. */
${values.join('\n')}

export type Messages = ${describe(english, [], catalog.lookups?.split(/\s+/) ?? [])};
`;
}

/** Returns the lines that export a folder's files as `name`, by language. */
function importLanguages(name: string, path: string, ids: readonly string[]): string[] {
  const toVariable = (id: string): string =>
    id.replaceAll('-', '') + name.charAt(0) + name.slice(1).toLowerCase();
  return [
    ...ids.map((id) => `import ${toVariable(id)} from '${path}/${id}.json' with { type: 'json' };`),
    `export const ${name}: Readonly<Record<string, object>> = { ${ids.map((id) => `'${id}': ${toVariable(id)}`).join(', ')} };`,
  ];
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
