import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { describe, it } from 'mocha';
import { DECLARATIONS, SERVICES, TABLES } from './service-list.ts';
import { CONFIG_TABLE } from '../platform/config/config-table.ts';

const ROOT = new URL('../', import.meta.url);
const JOBS = DECLARATIONS.flatMap(({ jobs }) => jobs);
const STATEMENTS = DECLARATIONS.flatMap(({ schema }) => schema?.migrations ?? []).flatMap(
  ({ sql }) => sql.split(/(?=(?:create|alter) table )/i),
);

function read(file: string): string {
  return readFileSync(new URL(file, ROOT), 'utf8');
}

/** Returns the exported constants that match the pattern and are missing from the list. */
async function findUnlisted(
  files: string,
  pattern: RegExp,
  list: readonly unknown[],
): Promise<string[]> {
  const unlisted: string[] = [];
  let count = 0;
  for (const file of globSync(files, { cwd: ROOT }).filter((name) => !name.endsWith('.test.ts')))
    for (const [, name = ''] of read(file).matchAll(pattern)) {
      const exported = (await import(new URL(file, ROOT).href)) as Record<string, unknown>;
      if (!list.includes(exported[name])) unlisted.push(`${name} in ${file}`);
      count++;
    }
  assert.ok(count > 0, 'the pattern matches nothing');
  return unlisted;
}

function findRepeated(names: readonly string[]): string[] {
  return names.filter((name, i) => names.indexOf(name) < i);
}

describe('the service list', () => {
  it('has every descriptor', async () => {
    assert.deepEqual(
      await findUnlisted('services/**/descriptor.ts', /^export const (\w+)/gm, DECLARATIONS),
      [],
    );
  });

  it('has every job, and each job names a declared table', async () => {
    const sources = '{platform,services,cluster,admin,server}/**/*.ts';
    assert.deepEqual(await findUnlisted(sources, /const (\w+): JobKind =/g, JOBS), []);
    assert.deepEqual(
      JOBS.filter(({ table }) => table !== undefined && !TABLES.has(table)),
      [],
    );
  });

  it('has one owner for each table, job and call', () => {
    const names = [
      ...DECLARATIONS.flatMap(({ tables }) => Object.keys(tables)),
      ...JOBS.map(({ name }) => name),
      ...Object.values(SERVICES).flatMap((one) => [...one.gatewayCalls, ...one.adminCalls]),
    ];
    assert.deepEqual(findRepeated(names), []);
  });

  it('declares exactly the tables that the migrations create', () => {
    const created = STATEMENTS.flatMap(
      (sql) => /^create table (?:if not exists )?([\w.]+)/i.exec(sql)?.[1] ?? [],
    );
    const projected = Object.keys(SERVICES.projections.tables);
    assert.deepEqual([...TABLES.keys()].toSorted(), [...created, ...projected].toSorted());
  });

  it('uses names that restores and erasure can handle', () => {
    // A restore names its temporary tables without the schema.
    const durable = [...TABLES].filter(([, { kind }]) => kind === 'durable');
    assert.deepEqual(findRepeated(durable.map(([name]) => name.replace(/.*\./, ''))), []);
    // Erasure rewrites only these schemas.
    for (const { schema } of DECLARATIONS) assert.match(schema?.schema ?? '', /^(parley_\w+)?$/);
  });

  it('declares references only for tables that exist on every server', () => {
    const referencing = [...TABLES]
      .filter(([, table]) => table.keepsFile ?? table.keepsSession ?? table.moveSessions)
      .map(([name]) => name);
    assert.ok(referencing.includes('scheduled_items'));
    // A service creates its own schema on first use, and a missing table would fail the whole statement.
    assert.deepEqual(
      referencing.filter((name) => name.includes('.')),
      [],
    );
  });

  it('backs each erasure rule with a foreign key or a published reason', () => {
    const manual = read('docs/administer/retention-and-privacy.md');
    const cascades = (name: string): boolean =>
      STATEMENTS.filter((sql) => sql.includes(` table ${name} `))
        .flatMap((sql) => [...sql.matchAll(/references ([\w.]+)[^,]* on delete cascade/g)])
        .some(([, parent = '']) => parent === 'users' || TABLES.get(parent)?.erasure === 'cascade');
    for (const [name, { erasure }] of TABLES) {
      const isPublished = manual.includes(`\`${name}:`);
      if (erasure === 'cascade') assert.ok(cascades(name), `${name} has no cascading foreign key`);
      if (erasure === 'retained') assert.ok(isPublished, `the manual does not list ${name}`);
      if (erasure === 'noUserIds')
        assert.ok(!isPublished && !cascades(name), `${name} has user IDs`);
    }
  });

  it('fits the 40 database connections that the manual allows a node', () => {
    const pools = Object.values(SERVICES).map(({ pool }) => pool?.poolMax ?? 0);
    // The outage probe, the host check, the epoch fence and the standbys' position query have one each.
    const total = pools.reduce((sum, one) => sum + one, CONFIG_TABLE.postgresPoolMax.default + 4);
    assert.ok(total <= 40, `${total} connections`);
  });
});
