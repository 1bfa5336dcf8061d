/** The exports of every public entry point of the SDK, and the members of its exported types. */
import { readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { SymbolFlags, type Project, type Symbol as TypeSymbol, type Type } from 'typescript/sync';
import { ROOT } from './source-files.ts';
import { PropertyPaths } from './type-checker.ts';

/** Maps import specifiers such as `@parley/sdk/auth` to source files. `internal` and `portable/*` are not public. */
export type EntryPoints = ReadonlyMap<string, string>;

export function listSdkEntryPoints(): EntryPoints {
  const folder = realpathSync(join(ROOT, 'node_modules/@parley/sdk'));
  const manifest = readFileSync(join(folder, 'package.json'), 'utf8');
  const { exports } = JSON.parse(manifest) as { exports: Record<string, unknown> };
  const entries = new Map<string, string>();
  for (const [subpath, target] of Object.entries(exports)) {
    const [, module] =
      /"\.\/dist\/clients\/sdk\/src\/([^"]+)\.js"/.exec(JSON.stringify(target)) ?? [];
    if (module !== undefined && subpath !== './internal')
      entries.set(`@parley/sdk${subpath.slice(1)}`, join(folder, `src/${module}.ts`));
  }
  return entries;
}

/** The libraries with one entry point. Node cannot import JSX, so only the type checker reads them. */
export const LIBRARY_ENTRY_POINTS: EntryPoints = new Map([
  ['@parley/react', join(ROOT, 'clients/react/src/index.ts')],
  ['@parley/server', join(ROOT, 'clients/server-node/src/index.ts')],
]);

/** Lists the libraries' exports, and the direct members of their exported types, such as a component's props. */
export function listLibraryNames(project: Project): string[] {
  const paths = new PropertyPaths(project.checker, () => true);
  return [...LIBRARY_ENTRY_POINTS].flatMap(([specifier, file]) =>
    [
      ...getExports(file, project).map(({ name }) => name),
      ...getExportedTypes(file, project).flatMap(({ name, type }) =>
        paths.list(type).map((path) => `${name}${path}`),
      ),
    ].map((name) => `${specifier} ${name}`),
  );
}

export async function listSdkValues(entries: EntryPoints): Promise<string[]> {
  const names: string[] = [];
  for (const [specifier, file] of entries)
    for (const name of Object.keys((await import(file)) as object))
      names.push(`${specifier} ${name}`);
  return names;
}

export function listSdkTypes(
  entries: EntryPoints,
  project: Project,
): { types: string[]; members: string[] } {
  const exported = [...entries].flatMap(([specifier, file]) =>
    getExportedTypes(file, project).map((one) => ({ ...one, specifier })),
  );
  const types = new Set(exported.map(({ type }) => type));
  const paths = new PropertyPaths(project.checker, (type) => types.has(type));
  return {
    types: exported.map(({ specifier, name }) => `${specifier} ${name}`),
    members: exported.flatMap(({ name, type }) => paths.list(type).map((path) => `${name}${path}`)),
  };
}

function getExports(file: string, { checker, program }: Project): readonly TypeSymbol[] {
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  if (module === undefined) throw new TypeError(`${file} is not a TypeScript module`);
  return checker.getExportsOfModule(module);
}

function getExportedTypes(file: string, project: Project): { name: string; type: Type }[] {
  const { checker } = project;
  return getExports(file, project).flatMap((symbol) => {
    const target = symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
    if ((target.flags & SymbolFlags.Type) === 0) return [];
    return [{ name: symbol.name, type: checker.getDeclaredTypeOfSymbol(target) }];
  });
}
