/** Bundles each thread and process of the server (docs/decisions/0128). Dynamic imports stay lazy. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, isAbsolute, join, relative, resolve } from 'node:path';
import { rolldown, type OutputChunk, type Plugin } from 'rolldown';
import { replaceBuiltinImports } from './builtins.ts';
import { findThreadEntries } from './entries.ts';
import { encodeLineTable } from './line-table.ts';
import { LOCATION, rewriteLocations } from './locations.ts';
import { listSources } from './sources.mjs';

interface BuildOptions {
  /** The repository. */
  readonly root: string;
  readonly folder: string;
  /** The folder in which the server finds its data files and the web client, at their paths in the repository. */
  readonly assets: string;
}

/** The packages that every node loads. Native packages and optional backends load unchanged from node_modules. */
const BUNDLED = new Set([
  '@bufbuild/protobuf',
  '@connectrpc/connect',
  '@connectrpc/connect-node',
  '@fastify/busboy',
  '@grpc/grpc-js',
  '@opentelemetry/api',
  'intl-messageformat',
  '@peculiar/x509',
  '@prometheus-io/client',
  'commander',
  'gemoji',
  'jose',
  'markdown-it',
  'otpauth',
  'pg',
  'pino',
  'reflect-metadata',
  'web-push',
  'ws',
  'yauzl',
  'yazl',
]);
/** `pg` and `ws` use these packages if they are installed. */
const OPTIONAL = ['pg-native', 'bufferutil', 'utf-8-validate'];
const PROGRAMS = ['cli/main.ts', 'server/start.ts'];

/** Returns the paths of the bundled files, relative to the repository. */
export async function buildBundles(options: BuildOptions): Promise<Set<string>> {
  const { root, folder } = options;
  const sources = listSources(root);
  const entries = [...PROGRAMS, ...findThreadEntries(root, sources)];
  const twin = entries.find((a) => entries.some((b) => a !== b && basename(a) === basename(b)));
  if (twin !== undefined) throw new Error(`${twin} has the name of another entry file. Rename it.`);
  mkdirSync(folder, { recursive: true });
  const bundled = new Set<string>();
  for (const group of groupEntries(entries))
    for (const chunk of await bundle(group, options)) {
      writeChunk(chunk, options);
      for (const id of chunk.moduleIds) if (isAbsolute(id)) bundled.add(relative(root, id));
    }
  const known = new Set(sources);
  const stray = [...bundled].find((path) => !known.has(path) && !path.includes('node_modules/'));
  if (stray !== undefined)
    throw new Error(`A change to ${stray} would not cause a rebuild. Add it to sources.mjs.`);
  return bundled;
}

/** Processes have most of their code in common, so they share one build. */
function groupEntries(entries: readonly string[]): string[][] {
  const threads = entries.filter((path) => /-(thread|worker)\.ts$/.test(path));
  return [entries.filter((path) => !threads.includes(path)), ...threads.map((path) => [path])];
}

async function bundle(entries: readonly string[], options: BuildOptions): Promise<OutputChunk[]> {
  const { root, folder } = options;
  const input = entries.map((path) => join(root, path));
  const manifest = readFileSync(join(root, 'package.json'), 'utf8');
  const packages = Object.keys((JSON.parse(manifest) as { dependencies: object }).dependencies);
  const external = [...packages.filter((name) => !BUNDLED.has(name)), ...OPTIONAL];
  const build = await rolldown({
    input,
    cwd: root,
    platform: 'node',
    tsconfig: join(root, 'tsconfig.base.json'),
    external: new RegExp(`^(${external.join('|')})(/|$)`),
    plugins: [mapStackTraces(input, root), keepLocations(options)],
    onLog(_level, log, report) {
      if (log.code === 'UNRESOLVED_IMPORT') report('error', log);
    },
  });
  try {
    const { output } = await build.generate({
      dir: folder,
      format: 'esm',
      keepNames: true,
      comments: false,
      minify: false,
      // V8 keeps the source text, and one character above U+00FF doubles its size.
      charset: 'ascii',
      sourcemap: 'hidden',
      sourcemapExcludeSources: true,
    });
    return output.filter((file) => file.type === 'chunk');
  } finally {
    await build.close();
  }
}

function mapStackTraces(entries: string[], root: string): Plugin {
  const prelude = `import ${JSON.stringify(join(root, 'tools/bundle/stack-traces.ts'))};`;
  return {
    name: 'parley:map-stack-traces',
    transform: {
      filter: { id: new RegExp(`/(${entries.map((path) => basename(path)).join('|')})$`) },
      handler: (code, id) => (entries.includes(id) ? { code: prelude + code, map: null } : null),
    },
  };
}

function keepLocations({ root, folder, assets }: BuildOptions): Plugin {
  return {
    name: 'parley:keep-locations',
    transform: {
      filter: { code: LOCATION, id: /^\// },
      handler: (code, id) => ({
        code: rewriteLocations(code, relative(root, id), relative(folder, assets)),
        map: null,
      }),
    },
  };
}

function writeChunk({ fileName, code, map }: OutputChunk, { root, folder }: BuildOptions): void {
  const sources = map?.sources.map((path) => relative(root, resolve(folder, path ?? ''))) ?? [];
  writeFileSync(join(folder, fileName), replaceBuiltinImports(code));
  writeFileSync(join(folder, `${fileName}.lines`), encodeLineTable(map?.mappings ?? '', sources));
}
