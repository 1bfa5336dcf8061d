/** Reads property names from TypeScript types, for public names that do not exist at run time. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { API, TypeFlags, type Checker, type Project, type Type } from 'typescript/sync';
import { ROOT } from './source-files.ts';

const DEPTH_MAX = 6;

/** Loads only `files` and their imports, which is much faster than loading the repository. */
export function withProject<T>(files: readonly string[], use: (project: Project) => T): T {
  const folder = mkdtempSync(join(tmpdir(), 'parley-public-names-'));
  const config = join(folder, 'tsconfig.json');
  const compilerOptions = { composite: false, jsx: 'react-jsx', lib: ['esnext', 'dom'], types: [] };
  const base = join(ROOT, 'tsconfig.base.json');
  writeFileSync(config, JSON.stringify({ extends: base, compilerOptions, files }));
  const api = new API({ cwd: ROOT });
  try {
    const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
    if (project === undefined) throw new TypeError(`TypeScript could not load ${config}`);
    return use(project);
  } finally {
    api.close();
    rmSync(folder, { recursive: true });
  }
}

/** Lists the property paths in a type, such as `.users[].username`. */
export class PropertyPaths {
  readonly #checker: Checker;
  readonly #isListedElsewhere: (type: Type) => boolean;

  constructor(checker: Checker, isListedElsewhere: (type: Type) => boolean = () => false) {
    this.#checker = checker;
    this.#isListedElsewhere = isListedElsewhere;
  }

  list(type: Type | undefined, parents: readonly Type[] = []): string[] {
    if (type === undefined || parents.includes(type) || parents.length > DEPTH_MAX) return [];
    if (type.isUnionType())
      return (type.getTypes() ?? []).flatMap((one) => this.list(one, parents));
    if ((type.flags & (TypeFlags.Object | TypeFlags.Intersection)) === 0) return [];
    if (parents.length > 0 && this.#isListedElsewhere(type)) return [];
    const path = [...parents, type];
    if (type.isTypeReference() && this.#checker.isArrayType(type))
      return this.list(this.#checker.getTypeArguments(type)[0], path).map((rest) => `[]${rest}`);
    const properties = this.#checker
      .getPropertiesOfType(type)
      .filter(({ name }) => /^[a-z]/i.test(name))
      .filter(({ declarations }) => !declarations.some((one) => isLibrary(one.path)));
    if (properties.length === 0) return [];
    const types = this.#checker.getTypeOfSymbol(properties);
    return properties.flatMap(({ name }, i) =>
      ['', ...this.list(types[i], path)].map((rest) => `.${name}${rest}`),
    );
  }
}

function isLibrary(path: string): boolean {
  return path.endsWith('.d.ts');
}
