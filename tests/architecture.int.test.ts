/**
 * Enforces the import rules (tools/README.md), and checks that there are no import cycles or default
 * exports, that the pure modules stay pure, and that references in comments resolve. Any import that is not in the
 * table is forbidden.
 */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { parseSync } from 'oxc-parser';

const ROOT = fileURLToPath(new URL('..', import.meta.url));

/** Most specific first. A file belongs to the first folder in this list that contains it. */
const MODULES = [
  'broker/consensus', 'broker/conversation', 'broker/account', 'broker/fanout', 'broker/placement', 'broker/runtime', 'broker/service',
  'api/admission', 'api/codecs', 'api/runtime', 'api/store-client', 'api', 'gateways/live/protocol', 'gateways', 'services', 'storage-engine', 'core', 'proto', 'server', 'cli', 'clients/sdk', 'clients/server-node', 'clients/react', 'clients/web', 'clients/mobile', 'bench', 'conformance', 'examples', 'tools', 'tests',
] as const; // biome-ignore format: a list
type Module = (typeof MODULES)[number];

const PURE_BROKER: readonly Module[] = [
  'broker/consensus',
  'broker/conversation',
  'broker/account',
  'broker/fanout',
  'broker/placement',
];
/** `api` stands for the pure folders of api/, which are all except the four listed here. */
const API: readonly Module[] = [
  'api',
  'api/admission',
  'api/codecs',
  'api/runtime',
  'api/store-client',
];
const PURE: ReadonlySet<Module> = new Set<Module>([
  ...PURE_BROKER,
  'api',
  'gateways/live/protocol',
]);

const MAY_IMPORT: Readonly<Record<Module, readonly Module[]>> = {
  core: [],
  proto: [],
  'storage-engine': ['core'],
  'broker/consensus': ['core'],
  'broker/conversation': ['core'],
  'broker/account': ['core'],
  'broker/fanout': ['core', 'broker/conversation'],
  'broker/placement': ['core'],
  'broker/runtime': ['core', 'proto', 'storage-engine', ...PURE_BROKER],
  'broker/service': ['core', 'proto', 'storage-engine', 'broker/runtime', ...PURE_BROKER],
  api: ['core'],
  'api/codecs': ['api', 'core', 'proto'],
  'api/store-client': ['api', 'core', 'proto'],
  'api/admission': ['api', 'api/codecs', 'core', 'proto'],
  'api/runtime': [...API, 'core', 'proto'],
  'gateways/live/protocol': ['api', 'core'],
  gateways: [...API, 'gateways/live/protocol', 'core', 'proto'],
  services: ['core', 'proto'],
  server: [
    'core',
    'proto',
    'storage-engine',
    ...PURE_BROKER,
    'broker/runtime',
    'broker/service',
    ...API,
    'gateways/live/protocol',
    'gateways',
    'services',
  ],
  cli: [
    'core',
    'proto',
    'storage-engine',
    ...PURE_BROKER,
    'broker/runtime',
    'api',
    'api/runtime',
    'gateways',
    'services',
    'server',
  ],
  'clients/sdk': [],
  'clients/server-node': ['proto'],
  'clients/react': ['clients/sdk'],
  'clients/web': ['clients/sdk', 'clients/react'],
  'clients/mobile': [],
  bench: ['api', 'api/codecs', 'core', 'proto', 'clients/sdk'],
  conformance: ['proto'],
  examples: [],
  tools: ['core', 'proto', 'clients/sdk', 'cli'],
  tests: MODULES,
};

/** Additional imports that are allowed only as type-only imports. */
const MAY_IMPORT_TYPES: Readonly<Partial<Record<Module, readonly Module[]>>> = {
  'broker/consensus': ['proto'],
  'broker/conversation': ['proto'],
  'broker/account': ['proto'],
  'broker/fanout': ['proto'],
  'broker/placement': ['proto'],
  api: ['proto'],
  'api/admission': ['api/runtime'],
  'gateways/live/protocol': ['proto'],
};

/** The services that each service may import. Every folder in services/ needs a row, and the table must be acyclic. */
const SERVICE_MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  admin: [],
  database: ['system'],
  outbound: [],
  system: [],
  assistant: ['outbound', 'system'],
  audit: ['database'],
  consumers: ['database'],
  applications: ['audit', 'consumers', 'database', 'outbound'],
  identity: ['applications', 'audit', 'database', 'outbound', 'system'],
  media: ['database', 'outbound', 'system'],
  search: ['admin', 'consumers', 'database', 'outbound', 'system'],
  bots: ['consumers', 'database', 'identity', 'outbound', 'system'],
  projections: ['admin', 'consumers', 'database', 'identity', 'system'],
  push: ['admin', 'applications', 'consumers', 'database', 'identity', 'outbound', 'system'],
  privacy: ['audit', 'consumers', 'database', 'identity', 'media', 'system'],
  history: [
    'outbound',
    'admin',
    'applications',
    'audit',
    'consumers',
    'database',
    'identity',
    'media',
    'outbound',
    'system',
    'workspace',
  ],
  events: ['applications', 'consumers', 'database', 'identity', 'push', 'system'],
  queries: ['consumers', 'database', 'identity', 'system'],
  'server-api': [
    'applications',
    'audit',
    'consumers',
    'identity',
    'media',
    'queries',
    'system',
    'webhooks',
  ],
  workspace: [
    'audit',
    'consumers',
    'database',
    'identity',
    'media',
    'push',
    'server-api',
    'system',
  ],
  kafka: ['consumers', 'database', 'events', 'system'],
  webhooks: [
    'admin',
    'applications',
    'consumers',
    'database',
    'events',
    'identity',
    'outbound',
    'system',
  ],
  inventory: [
    'queries',
    'consumers',
    'database',
    'events',
    'identity',
    'media',
    'projections',
    'push',
    'search',
    'webhooks',
  ],
  migration: ['backup', 'database', 'inventory', 'media'],
  backup: [
    'admin',
    'consumers',
    'database',
    'events',
    'identity',
    'inventory',
    'media',
    'outbound',
    'system',
    'webhooks',
  ],
};

/** The modules that individual services may import in addition to core and proto. */
const SERVICE_MAY_IMPORT_MODULES: Readonly<Record<string, readonly Module[]>> = {
  // Reports invalid settings the same way as the API.
  applications: ['api'],
  // Copies and truncates the files of a store.
  backup: ['storage-engine'],
  // Validates and sends imported messages the same way as regular messages.
  history: ['broker/conversation', ...API],
  // Proposes erasure and hold commands to the shards.
  privacy: ['broker/conversation', 'broker/placement', 'api', 'api/store-client'],
  // Checks the cluster's feature level.
  push: ['broker/conversation'],
  // Implements the API's search interface, and checks the cluster's feature level.
  search: ['broker/conversation', 'api', 'api/runtime'],
  // Validates messages and proposes commands the same way as a gateway.
  'server-api': ['broker/conversation', ...API],
  workspace: ['broker/conversation', ...API],
  // Reads messages with the caller's permissions.
  assistant: ['api'],
  // Implements the API's send hook.
  webhooks: ['api'],
};

/** These files pass a filtered environment on to child processes. */
const FORWARDS_ENVIRONMENT = /^services\/system\/(launcher-client|isolated-process)\.ts$/;

/** tools/ generates documentation from tables that are defined in server/, services/, gateways/ and api/. */
const EXCEPTIONS: ReadonlySet<string> = new Set([
  'tools → server',
  'tools → services',
  'tools → gateways',
  'tools → api',
  'tools → api/codecs',
]);

const STORAGE_CONTRACTS =
  /^storage-engine\/(contract|log-engines\/contract|keys|block|sparse|envelope|wal\/frame|storage-error)\.ts$/;
const FORBIDDEN_GLOBALS =
  /\b(Date\.now|new Date\(|Math\.random|setTimeout|setInterval|setImmediate|queueMicrotask|process\.)/;

const FILE_IN_COMMENT = /[\w@./*{},<>-]+\.(?:tsx?|mjs|md)\b/g;

interface Import {
  readonly from: string;
  readonly specifier: string;
  readonly typeOnly: boolean;
}

interface Source {
  readonly path: string;
  readonly text: string;
  readonly imports: readonly Import[];
  readonly comments: readonly string[];
  readonly hasDefaultExport: boolean;
  readonly hasAsync: boolean;
}

describe('architecture', () => {
  const sources = listFiles('.')
    .filter((path) => /\/.*\.tsx?$/.test(path))
    .map(parse);
  const product = sources.filter(({ path }) => !isTest(path));

  it('scans the whole tree', () => {
    assert.ok(product.length > 40, `only ${product.length} files`);
    assert.ok(product.flatMap(({ imports }) => imports).length > 100);
  });

  it('lets each module import only what the table allows', () => {
    const offending: string[] = [];
    for (const { path, imports } of product) {
      const from = getModule(path);
      for (const { specifier, typeOnly } of imports) {
        if (!specifier.startsWith('.')) continue;
        const target = posix.normalize(posix.join(dirname(path), specifier));
        const to = getModule(target);
        if (to === from || isAllowed(from, to, typeOnly) || EXCEPTIONS.has(`${from} → ${to}`))
          continue;
        if (from === 'services' && SERVICE_MAY_IMPORT_MODULES[getFolder(path)]?.includes(to))
          continue;
        offending.push(`${path} → ${target}`);
      }
    }
    assert.deepEqual(offending, []);
  });

  it('lets each service import only the services that the table allows', () => {
    const graph = buildFolderGraph(product, 'services');
    assert.deepEqual([...graph.keys()].toSorted(), Object.keys(SERVICE_MAY_IMPORT).toSorted());
    const offending = [...graph].flatMap(([service, imported]) =>
      imported
        .filter((other) => SERVICE_MAY_IMPORT[service]?.includes(other) !== true)
        .map((other) => `services/${service} → services/${other}`),
    );
    assert.deepEqual(offending, []);
  });

  it('allows no cycles between services', () => {
    assert.deepEqual(findCycles(new Map(Object.entries(SERVICE_MAY_IMPORT))), []);
  });

  it('has no cycles between the folders of server/, and none of them imports a file directly in server/', () => {
    const graph = buildFolderGraph(product, 'server');
    assert.ok(graph.get('.')?.includes('config'), 'the imports of server/ were not found');
    assert.deepEqual(findCycles(graph), []);
    const offending = [...graph].filter(([, imported]) => imported.includes('.'));
    assert.deepEqual(
      offending.map(([folder]) => folder),
      [],
    );
  });

  it('lets the broker use the storage engine only through its contracts and formats', () => {
    const offending = product
      .filter(({ path }) => path.startsWith('broker/'))
      .flatMap(({ path, imports }) =>
        imports
          .filter(({ specifier }) => specifier.startsWith('.'))
          .map(({ specifier }) => posix.normalize(posix.join(dirname(path), specifier)))
          .filter(
            (target) => target.startsWith('storage-engine/') && !STORAGE_CONTRACTS.test(target),
          )
          .map((target) => `${path} → ${target}`),
      );
    assert.deepEqual(offending, []);
  });

  it('keeps the Raft core’s verification code from being imported elsewhere', () => {
    const offending = product.filter(
      ({ path, imports }) =>
        !path.includes('/proof/') && imports.some(({ specifier }) => specifier.includes('proof/')),
    );
    assert.deepEqual(
      offending.map(({ path }) => path),
      [],
    );
  });

  it('keeps pure modules free of Node, packages, promises, clocks and randomness', () => {
    const offending: string[] = [];
    for (const { path, imports, hasAsync, text } of product) {
      if (!PURE.has(getModule(path))) continue;
      for (const { specifier } of imports)
        if (!specifier.startsWith('.')) offending.push(`${path} imports ${specifier}`);
      if (hasAsync) offending.push(`${path} is asynchronous`);
      const global = FORBIDDEN_GLOBALS.exec(withoutComments(text));
      if (global !== null) offending.push(`${path} uses ${global[0]}`);
    }
    assert.deepEqual(offending, []);
  });

  it('keeps the gateway transports (websocket/, long-poll/, connect/, rest/, grpc/) independent of each other', () => {
    const way = (path: string): string | undefined =>
      /^gateways\/(websocket|long-poll|connect|rest|grpc)\//.exec(path)?.[1];
    const offending = product.flatMap(({ path, imports }) =>
      imports
        .map(({ specifier }) => posix.normalize(posix.join(dirname(path), specifier)))
        .filter((to) => way(path) !== undefined && way(to) !== undefined && way(to) !== way(path))
        .map((to) => `${path} → ${to}`),
    );
    assert.deepEqual(offending, []);
  });

  it('keeps every file of api/ and gateways/ in a folder, and services out of gateways/', () => {
    assert.deepEqual([...buildFolderGraph(product, 'gateways').keys()].toSorted(), [
      'connect',
      'edge',
      'grpc',
      'http',
      'live',
      'long-poll',
      'rest',
      'websocket',
    ]);
    assert.ok(!buildFolderGraph(product, 'api').has('.'));
    // This also covers tests and `import()`.
    const offending = sources.filter(
      ({ path, text }) => path.startsWith('services/') && text.includes('../gateways/'),
    );
    assert.deepEqual(
      offending.map(({ path }) => path),
      [],
    );
  });

  it('has no import cycles, including type-only imports', () => {
    const graph = new Map(
      product.map(({ path, imports }) => [
        path,
        imports
          .filter(({ specifier }) => specifier.startsWith('.'))
          .map(({ specifier }) => posix.normalize(posix.join(dirname(path), specifier))),
      ]),
    );
    assert.deepEqual(findCycles(graph), []);
  });

  it('has no default exports, and reads the environment only in server/, cli/, tools/ and clients/', () => {
    const offending = product
      .filter(({ path }) => !/(^clients\/(web|react)\/.*\.config\.ts$|^bench\/k6\/)/.test(path))
      .filter(({ hasDefaultExport }) => hasDefaultExport)
      .map(({ path }) => path);
    assert.deepEqual(offending, []);
    const readers = product.filter(
      ({ path, text }) =>
        /process\.env/.test(withoutComments(text)) &&
        !FORWARDS_ENVIRONMENT.test(path) &&
        !/^(server|cli|tools|bench|tests|clients|examples)\//.test(path),
    );
    assert.deepEqual(
      readers.map(({ path }) => path),
      [],
    );
  });

  it('allows comments to reference only files that exist', () => {
    const files = listFiles('.').map((path) => `/${path}`);
    const offending = sources.flatMap(({ path, comments }) =>
      comments
        .flatMap((comment) => comment.match(FILE_IN_COMMENT) ?? [])
        .filter((name) => !/[*{<]/.test(name))
        .map((name) => name.replace(/^(\.{0,2}\/)+/, ''))
        .filter((name) => !files.some((file) => file.endsWith(`/${name}`)))
        .map((name) => `${path} names ${name}`),
    );
    assert.deepEqual(offending, []);
  });
});

function isAllowed(from: Module, to: Module, typeOnly: boolean): boolean {
  return (
    MAY_IMPORT[from].includes(to) || (typeOnly && (MAY_IMPORT_TYPES[from]?.includes(to) ?? false))
  );
}

function getModule(path: string): Module {
  const found = MODULES.find((name) => path.startsWith(`${name}/`));
  assert.ok(found !== undefined, `${path} belongs to no module`);
  return found;
}

/** Returns the second-level folder of the path, or '.' for a file directly in a top-level folder. */
function getFolder(path: string): string {
  return /^[^/]+\/([^/]+)\//.exec(path)?.[1] ?? '.';
}

/** Maps each folder of `top` to the other folders of `top` that it imports, including with `import()`. */
function buildFolderGraph(sources: readonly Source[], top: string): Map<string, string[]> {
  const graph = new Map<string, string[]>();
  for (const { path, imports, text } of sources) {
    if (!path.startsWith(`${top}/`)) continue;
    const folder = getFolder(path);
    const lazy = [...text.matchAll(/\bimport\(\s*'([^']+)'/g)].map((match) => match[1] ?? '');
    const imported = [...imports.map(({ specifier }) => specifier), ...lazy]
      .filter((specifier) => specifier.startsWith('.'))
      .map((specifier) => posix.join(dirname(path), specifier))
      .filter((target) => target.startsWith(`${top}/`))
      .map(getFolder)
      .filter((other) => other !== folder);
    graph.set(folder, [...new Set([...(graph.get(folder) ?? []), ...imported])]);
  }
  return graph;
}

/** Tests and their shared suites may import the code under test. */
function isTest(path: string): boolean {
  return (
    /\.test\.tsx?$|(link|store|wal|state)-contract\.ts$|\/(testing|test-kit)(\/|\.ts$)/.test(
      path,
    ) ||
    path.endsWith('websocket/contract.ts') ||
    path.startsWith('tests/')
  );
}

function listFiles(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (!entry.isDirectory()) return [path];
    return /^(node_modules|dist.*|data|gen|\..*)$/.test(entry.name) ? [] : listFiles(path);
  });
}

function parse(path: string): Source {
  const text = readFileSync(join(ROOT, path), 'utf8');
  const { module, program, comments } = parseSync(path, text);
  const imports = [
    ...module.staticImports.map((item) => ({
      from: path,
      specifier: item.moduleRequest.value,
      typeOnly: item.entries.length > 0 && item.entries.every((entry) => entry.isType),
    })),
    ...module.staticExports.flatMap((item) =>
      item.entries
        .filter((entry) => entry.moduleRequest !== null)
        .map((entry) => ({
          from: path,
          specifier: entry.moduleRequest?.value ?? '',
          typeOnly: entry.isType,
        })),
    ),
  ];
  const hasDefaultExport = program.body.some((node) => node.type === 'ExportDefaultDeclaration');
  return {
    path,
    text,
    imports,
    comments: comments.map(({ value }) => value),
    hasDefaultExport,
    hasAsync: /\basync\b|\bawait\b|\bnew Promise\b/.test(withoutComments(text)),
  };
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/(^|[^:'"`])\/\/.*$/gm, '$1');
}

/** Finds cycles using depth-first search. Each cycle is returned once, as a path. */
function findCycles(graph: ReadonlyMap<string, readonly string[]>): string[] {
  const done = new Set<string>();
  const found: string[] = [];
  const walk = (path: string, trail: readonly string[]): void => {
    const back = trail.indexOf(path);
    if (back >= 0) {
      found.push([...trail.slice(back), path].join(' → '));
      return;
    }
    if (done.has(path)) return;
    for (const next of graph.get(path) ?? []) walk(next, [...trail, path]);
    done.add(path);
  };
  for (const path of graph.keys()) walk(path, []);
  return found;
}
