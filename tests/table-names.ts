/** Finds the PostgreSQL tables that a source file declares or names, for the ownership rule of the architecture test. */
import { parseSync, Visitor } from 'oxc-parser';

/** Stands for an interpolated expression. */
const HOLE = '\0';
const SQL_WORD = /\b(select|insert into|delete from|truncate|lock table|join|where)\b|\bset \w+ =/i;
/** The export format also has a line type of this name. */
const ALSO_A_VALUE = new Set(['user_data']);

export function findDeclaredTables(text: string): string[] {
  const declaration = /([\w.]+)'?: (?:\{\s*\.\.\.)?(?:durable|derived|temporary)\(/g;
  return Array.from(text.matchAll(declaration), ([, name = '']) => name);
}

export function findSchema(text: string): string | undefined {
  return /\bconst SCHEMA = '(\w+)'/.exec(text)?.[1];
}

/**
 * Returns the tables that appear in the file's strings. An interpolated `SCHEMA` can be any of `schemas`. A name that is
 * also an English word, such as `media`, counts only where SQL expects a table. A name that is computed is not found.
 */
export function findNamedTables(
  path: string,
  text: string,
  tables: readonly string[],
  schemas: readonly string[],
): string[] {
  const candidates = tables.filter((table) => text.includes(table.replaceAll(/^.*\.|_N$/g, '')));
  if (candidates.length === 0) return [];
  const strings = listStrings(path, text, schemas);
  return candidates.filter((table) => {
    const name = `${table.replace('.', '\\.').replace(/_N$/, `_(\\d+|${HOLE})`)}(?![\\w-])`;
    if (/[._]/.test(table)) {
      const word = new RegExp(`(?<![\\w./-])${name}`);
      return strings.some((one) => word.test(one) && !ALSO_A_VALUE.has(one));
    }
    const afterKeyword = `\\b(from|join|into|update|table|truncate|using|like)\\s+(\\w+( \\w+)?,\\s+)*${name}`;
    const inSql = new RegExp(`${afterKeyword}|^${name}( \\w+)? (where|(left )?join)\\b`, 'i');
    const alone = new RegExp(`^\\s*(from|join|update) ${name}( \\w)?$`);
    return strings.some((one) => (inSql.test(one) && SQL_WORD.test(one)) || alone.test(one));
  });
}

function listStrings(path: string, text: string, schemas: readonly string[]): string[] {
  const strings: string[] = [];
  const skipped = new Set<unknown>();
  new Visitor({
    ObjectExpression({ properties }) {
      const values = new Map(
        properties.flatMap((one) =>
          one.type === 'Property' && one.key.type === 'Identifier'
            ? [[one.key.name, one.value] as const]
            : [],
        ),
      );
      // The name of a prepared statement is not SQL, and neither is the table that a job reports.
      skipped.add(values.get('name'));
      const table = values.get('table');
      if (values.has('name')) skipped.add(table);
      else if (table?.type === 'Literal') strings.push(`select from ${String(table.value)}`);
    },
    Literal(node) {
      if (typeof node.value === 'string' && !skipped.has(node)) strings.push(node.value);
    },
    TemplateLiteral({ quasis, expressions }) {
      for (const schema of [HOLE, ...schemas]) {
        const fillers = expressions.map(({ start, end }) =>
          text.slice(start, end).endsWith('SCHEMA') ? schema : HOLE,
        );
        strings.push(quasis.map(({ value }, i) => value.raw + (fillers[i] ?? '')).join(''));
      }
    },
  }).visit(parseSync(path, text).program);
  return strings;
}
