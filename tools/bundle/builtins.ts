/**
 * An `import` of a built-in module evaluates all of its lazy exports. For `node:http`, that loads Node's whole `fetch`
 * implementation into the thread. `process.getBuiltinModule` loads only what the code uses.
 */
import { isBuiltin } from 'node:module';

/** The bundler writes all imports first, one per line. */
const LEADING_IMPORTS = /^(?:import .*;\n)+/;
const IMPORT = /^import (?:\* as )?([\w$]+)?(?:, )?(\{.*\})? from "(.+)";$/gm;

/** Preserves line numbers. */
export function replaceBuiltinImports(code: string): string {
  return code.replace(LEADING_IMPORTS, (imports) =>
    imports.replaceAll(IMPORT, (line, whole?: string, names?: string, from: string = '') => {
      if (!isBuiltin(from) || /\bdefault\b/.test(names ?? '')) return line;
      return [whole, names?.replaceAll(' as ', ': ')]
        .filter((target) => target !== undefined)
        .map((target) => `const ${target} = globalThis.process.getBuiltinModule("${from}");`)
        .join(' ');
    }),
  );
}
