/**
 * Enforces the import rules (tools/README.md), and checks that there are no import cycles or default
 * exports, that the pure modules stay pure, that SQL stays with a table's owner, and that references in comments resolve.
 */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { parseSync } from 'oxc-parser';
import { TABLES } from '../services/service-list.ts';
import { findDeclaredTables, findNamedTables, findSchema } from './table-names.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));

/**
 * The subfolders of each folder, lowest first. A subfolder may import only the subfolders before it, even for types and
 * with `import()`. `*` stands for the files directly in the folder.
 */
const ORDER = splitWords({
  '.': 'core proto storage-engine broker api platform services gateways cluster admin server cli',
  broker: 'consensus conversation account fanout placement runtime service',
  api: `validation methods codecs routines roles sync spam policy presence encryption media conversations search
    messages bots dispatch store-client admission runtime`,
  platform:
    'i18n system outbound database data-directory config postgres redis jobs journal broker-client service',
  services: 'media accounts push indexes backend team import-export upgrades recovery',
  cluster: 'links membership join local',
  server: 'monitoring accounts operator routes threads live workers edge *',
});

/** The inventory reads the list of services, and the list includes the recovery service. */
const RANKED_AS: Readonly<Record<string, string>> = { 'services/service-list.ts': 'recovery' };

const FOR_SERVICES = 'core proto broker/conversation broker/placement api platform services';

/**
 * These folders may import only themselves and the listed folders. The last matching row applies. A top-level folder
 * needs a row here or a place in ORDER.
 */
const ONLY = splitWords({
  proto: '',
  'storage-engine': 'core',
  'broker/conversation': 'core proto',
  'broker/account': 'core proto',
  'broker/fanout': 'core proto broker/conversation',
  'broker/placement': 'core proto',
  api: 'core proto',
  // time-slices.ts charges its work to the API's budgets.
  'platform/system': 'core proto api/admission api/codecs',
  'platform/outbound': 'core proto platform',
  'platform/database': 'core proto platform',
  'platform/jobs': 'core proto platform',
  'platform/journal': 'core proto platform',
  services: FOR_SERVICES,
  // Backups and migrations open the files of a store.
  'services/recovery': `${FOR_SERVICES} storage-engine broker/runtime`,
  gateways: 'core proto api',
  // The SDK contains a compiled copy of this folder, which the other clients import from the SDK.
  'core/portable': '',
  'clients/sdk': 'core/portable',
  // The server library contains a compiled copy of this folder.
  'core/model-stream': '',
  'clients/server-node': 'proto core/model-stream core/portable',
  'clients/i18n': 'core/portable',
  'clients/react': 'clients/sdk clients/i18n',
  'clients/web': 'clients/sdk clients/i18n clients/react',
  'clients/mobile': 'clients/i18n',
  // The node-share benchmark acts as the other nodes of a cluster, and `push-rows` decrypts notifications.
  // `sustained` imitates uWebSockets.js, and reconnects as the SDK does. `cluster-loops` runs single components.
  bench:
    'core proto broker/runtime broker/service api/codecs api/conversations api/runtime api/store-client platform/system platform/config services/push cluster cli/capacity gateways/websocket clients/sdk tests/harness',
  conformance: 'proto',
  examples: '',
  // The generators read tables that these modules define.
  tools:
    'core proto api/methods api/codecs platform services gateways/rest admin server cli clients/sdk clients/i18n',
});

/** These folders must not import the listed folders, although ORDER allows it. */
const NEVER = splitWords({
  'api/store-client': 'api/codecs',
  'api/admission': 'api/store-client',
  cli: 'broker/service api/admission api/codecs api/store-client gateways/live/protocol',
});

/** In each client, these folders may import only themselves and those before them. */
const CLIENT_FOUNDATION = ['i18n', 'text', 'ui'];

/** The imports between a client's folders that are part of a cycle. Remove entries, but do not add any. */
const CLIENT_CYCLES = splitWords({
  'sdk/e2ee': 'encrypted',
  'sdk/encrypted': 'e2ee',
});

/** A table belongs to the folder that declares it. The list of services declares these tables for their owners. */
const NODE_TABLES = splitWords({
  'platform/config': 'live_settings',
  'platform/jobs': 'job_leases table_walks',
  'platform/journal': 'parley_consumers.positions parley_consumers.workers',
  'services/recovery': 'losses write_counters',
  'services/upgrades': 'backfills',
});

/** Besides the owner, the SQL in these folders may name the table. `.` stands for all folders. */
const SHARED_TABLES = splitWords({
  // Nearly every feature joins or locks a user's row, and checks that a device or session is still valid.
  users: '.',
  devices: '.',
  sessions: '.',
  // Extends the user's row. Push and email read the two together, and the first sign-in writes the defaults.
  notification_settings: 'services/accounts/identity services/push services/team',
  // Each feature reads and writes its own rows, which record the format of its data.
  backfills: 'services',
  // The remaining tables guard a write in a folder that cannot import the owner, and the check must be in that statement.
  // A username cannot be a user group's handle.
  user_groups: 'services/accounts/identity',
  // A deleted file is kept while any legal hold exists.
  holds: 'services/media',
  // Nothing is deleted permanently while a rollback is unaccepted.
  losses: 'platform/database',
});

/** Migrations and conversions work on the tables of their own time. */
const MAY_NAME_ANY_TABLE = ['platform/database/migrations', 'services/upgrades'];

const PURE =
  /^(broker\/(?!(runtime|service)\/)|api\/(?!(admission|codecs|runtime|store-client)\/)|gateways\/live\/protocol\/)/;
const TYPES_FOR_PURE = /^(proto\/|api\/codecs\/server-headers\.ts$)/;

const MAY_READ_ENVIRONMENT = [
  /^(server|cli|tools|bench|clients|examples|platform\/config)\//,
  /^admin\/(operator-name|health\/node-probes)\.ts$/,
  // uWebSockets.js takes its header limit from the environment.
  /^gateways\/websocket\/uws-library\.ts$/,
  // NODE_USE_ENV_PROXY is a setting of Node, not of Parley.
  /^platform\/outbound\/proxy-pools\.ts$/,
  // These files pass a filtered environment on to child processes.
  /^platform\/(system\/(launcher-client|isolated-process)|postgres\/postgres-cluster)\.ts$/,
];

const STORAGE_CONTRACTS =
  /^storage-engine\/(contract|log-engines\/contract|keys|block|sparse|envelope|wal\/frame|storage-error)\.ts$/;
const FORBIDDEN_GLOBALS =
  /\b(Date\.now|new Date\(|Math\.random|setTimeout|setInterval|setImmediate|queueMicrotask|process\.)/;

const FILE_IN_COMMENT = /[\w@./*{},<>-]+\.(?:tsx?|mjs|md)\b/g;

interface Import {
  readonly from: string;
  /** A path from the root of the repository, or the name of a package. */
  readonly to: string;
  readonly isPackage: boolean;
  readonly kind: 'value' | 'type' | 'dynamic';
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
    .map((path) => parse(path, readFileSync(join(ROOT, path), 'utf8')));
  const product = sources.filter(({ path }) => !isTest(path));
  const local = product.flatMap(({ imports }) => imports).filter(({ isPackage }) => !isPackage);
  const findImports = (matches: (one: Import) => boolean): string[] =>
    local.filter(matches).map(({ from, to }) => `${from} → ${to}`);
  const listSubfolders = (folder: string): string[] =>
    [...new Set(product.flatMap(({ path }) => getSubfolder(folder, path) ?? []))].toSorted();

  it('scans the whole tree', () => {
    assert.ok(product.length > 40, `only ${product.length} files`);
    for (const kind of ['value', 'type', 'dynamic'])
      assert.ok(findImports((one) => one.kind === kind).length > 20, kind);
  });

  it('has a rule for every folder, and no rule for a missing folder', () => {
    for (const [folder, order] of ORDER)
      if (folder !== '.') assert.deepEqual(listSubfolders(folder), order.toSorted(), folder);
    const paths = product.map(({ path }) => path);
    const ruled = [...(ORDER.get('.') ?? []), ...ONLY.keys()];
    assert.deepEqual(
      paths.filter((path) => !isInside(path, ...ruled)),
      [],
    );
    const named = [...ruled, ...[...ONLY, ...NEVER].flat(2)];
    assert.deepEqual(
      named.filter((folder) => !sources.some(({ path }) => isInside(path, folder))),
      [],
    );
  });

  it('lets each folder import only what the lists allow', () => {
    assert.deepEqual(
      findImports(({ from, to }) => !mayImport(from, to)),
      [],
    );
  });

  it('rejects imports that point upward or cross a boundary', () => {
    for (const [from, to] of [
      ['admin', 'server'],
      ['server', 'tools'],
      ['server/threads', 'server'],
      ['api/routines', 'api/messages'],
      ['platform/config', 'services/media'],
      ['services/accounts/new', 'services/team'],
      ['services/team', 'storage-engine'],
      ['gateways/rest', 'services/media'],
      ['clients/sdk', 'core'],
      ['core/portable/text', 'core'],
      ['clients/web', 'core/portable'],
      ['cli', 'api/codecs'],
    ])
      assert.ok(!mayImport(`${from}/a.ts`, `${to}/b.ts`), `${from} → ${to}`);
    assert.ok(mayImport('services/team/new/a.ts', 'services/accounts/identity/b.ts'));
  });

  it('has at most ten service groups, and no cycles between the subfolders of a group', () => {
    const groups = listSubfolders('services').map((name) => `services/${name}`);
    assert.ok(groups.length <= 10, 'add the feature to an existing group');
    // The files directly in a group both define its contract and create its features.
    const getFeature = (path: string): string | undefined =>
      /^services\/[^/]+\/[^/]+\//.exec(path)?.[0];
    assert.deepEqual(findCycles(buildGraph(local, getFeature)), []);
  });

  it('keeps the foundation of each client below its features', () => {
    const getRank = (path: string): number =>
      CLIENT_FOUNDATION.indexOf(getClientFolder(path)?.split('/')[1] ?? '');
    const offending = findImports(
      ({ from, to }) =>
        getRank(from) >= 0 &&
        !isInside(to, 'clients/i18n') &&
        (getRank(to) < 0 || getRank(to) > getRank(from)),
    );
    assert.deepEqual(offending, []);
  });

  it('has only the listed cycles between the folders of a client', () => {
    const graph = buildGraph(local, getClientFolder);
    const reaches = (from: string, to: string): boolean => {
      const found = new Set([from]);
      for (const folder of found) for (const next of graph.get(folder) ?? []) found.add(next);
      return found.has(to);
    };
    const cyclic = [...graph].flatMap(([from, targets]) =>
      [...targets].filter((to) => reaches(to, from)).map((to) => `${from} → ${posix.basename(to)}`),
    );
    const listed = [...CLIENT_CYCLES].flatMap(([from, targets]) =>
      targets.map((to) => `${from} → ${to}`),
    );
    assert.deepEqual(cyclic.toSorted(), listed.toSorted());
  });

  it('lets the broker use the storage engine only through its contracts and formats', () => {
    const offending = findImports(
      ({ from, to }) =>
        isInside(from, 'broker') && isInside(to, 'storage-engine') && !STORAGE_CONTRACTS.test(to),
    );
    assert.deepEqual(offending, []);
  });

  it('keeps the Raft core’s verification code from being imported elsewhere', () => {
    assert.deepEqual(
      findImports(({ from, to }) => !from.includes('/proof/') && to.includes('/proof/')),
      [],
    );
  });

  it('keeps pure modules free of Node, packages, promises, clocks and randomness', () => {
    const offending: string[] = [];
    for (const { path, imports, hasAsync, text } of product) {
      if (!PURE.test(path)) continue;
      for (const { to, kind } of imports)
        if (
          !PURE.test(to) &&
          !isInside(to, 'core') &&
          !(kind === 'type' && TYPES_FOR_PURE.test(to))
        )
          offending.push(`${path} imports ${to}`);
      if (hasAsync) offending.push(`${path} is asynchronous`);
      const global = FORBIDDEN_GLOBALS.exec(withoutComments(text));
      if (global !== null) offending.push(`${path} uses ${global[0]}`);
    }
    assert.deepEqual(offending, []);
  });

  it('keeps the gateway transports (websocket/, long-poll/, connect/, rest/, grpc/) independent of each other', () => {
    const way = (path: string): string | undefined =>
      /^gateways\/(websocket|long-poll|connect|rest|grpc)\//.exec(path)?.[1];
    const offending = findImports(
      ({ from, to }) => way(from) !== undefined && way(to) !== undefined && way(to) !== way(from),
    );
    assert.deepEqual(offending, []);
  });

  it('keeps every file of gateways/ in a folder, and the tests of services away from gateways/', () => {
    assert.deepEqual(listSubfolders('gateways'), [
      'connect',
      'edge',
      'grpc',
      'http',
      'live',
      'long-poll',
      'rest',
      'websocket',
    ]);
    const offending = sources.filter(
      ({ path, text }) => isInside(path, 'services', 'platform') && text.includes('../gateways/'),
    );
    assert.deepEqual(
      offending.map(({ path }) => path),
      [],
    );
  });

  it('keeps the test harness independent of the tests and benchmarks that use it', () => {
    const offending = sources
      .filter(({ path }) => isInside(path, 'tests/harness'))
      .flatMap(({ imports }) => imports)
      .filter(({ to }) => isInside(to, 'tests', 'bench') && !isInside(to, 'tests/harness'));
    assert.deepEqual(offending, []);
  });

  it('has no import cycles, including type-only imports', () => {
    const graph = buildGraph(
      local.filter(({ kind }) => kind !== 'dynamic'),
      (path) => path,
    );
    assert.deepEqual(findCycles(graph), []);
  });

  it('has no default exports, and reads the environment only in the listed places', () => {
    const offending = product
      .filter(({ path }) => !/(^clients\/(web|react)\/.*\.config\.ts$|^bench\/k6\/)/.test(path))
      .filter(({ hasDefaultExport }) => hasDefaultExport)
      .map(({ path }) => path);
    assert.deepEqual(offending, []);
    const readers = product.filter(
      ({ path, text }) =>
        /process\.env/.test(withoutComments(text)) &&
        !MAY_READ_ENVIRONMENT.some((place) => place.test(path)),
    );
    assert.deepEqual(
      readers.map(({ path }) => path),
      [],
    );
  });

  it('has none of the folder, file and class names that CONTRIBUTING.md rules out', () => {
    const offending = product.filter(
      ({ path, text }) =>
        /(^|\/)(common|shared|lib|utils|helpers|misc)[/.]/.test(path) ||
        /\bclass \w*(Helper|Util|Base|Impl)s?\b/.test(text),
    );
    assert.deepEqual(
      offending.map(({ path }) => path),
      [],
    );
  });

  describe('table ownership', () => {
    const owners = new Map([
      ...product.flatMap(({ path, text }) =>
        path === 'services/service-list.ts' || !isInside(path, 'services')
          ? []
          : findDeclaredTables(text).map((table) => [table, dirname(path)] as const),
      ),
      ...[...NODE_TABLES].flatMap(([folder, tables]) =>
        tables.map((table) => [table, folder] as const),
      ),
    ]);
    const schemas = new Map(product.map(({ path, text }) => [path, findSchema(text)]));
    const findForeignTables = ({ path, text, imports }: Source): string[] => {
      const visible = [path, ...imports.map(({ to }) => to)].flatMap(
        (file) => schemas.get(file) ?? [],
      );
      return findNamedTables(path, text, [...owners.keys()], visible).filter(
        (table) => !isInside(path, owners.get(table) ?? ''),
      );
    };
    const findViolations = (source: Source): string[] =>
      findForeignTables(source).filter((table) => {
        const folders = [...MAY_NAME_ANY_TABLE, ...(SHARED_TABLES.get(table) ?? [])];
        return !folders.includes('.') && !isInside(source.path, ...folders);
      });
    // The clients have databases of their own.
    const server = product.filter(
      ({ path }) =>
        isInside(path, ...(ORDER.get('.') ?? [])) && path !== 'services/service-list.ts',
    );

    it('finds one feature for every declared table', () => {
      assert.deepEqual([...owners.keys()].toSorted(), [...TABLES.keys()].toSorted());
      assert.equal(owners.get('scheduled_items'), 'services/team/scheduling');
    });

    it('lets SQL name only the tables of its own feature and the shared tables', () => {
      const offending = server.flatMap((source) =>
        findViolations(source).map(
          (table) => `${source.path} names ${table}, which belongs to ${owners.get(table)}`,
        ),
      );
      assert.deepEqual(offending, []);
    });

    it('rejects each way of naming another feature’s table', () => {
      const check = (path: string, text: string): string[] => findViolations(parse(path, text));
      const file = 'services/team/calls/a.ts';
      for (const [table, text] of [
        ['scheduled_items', '`select ${columns} from users u, scheduled_items i`'],
        ['scheduled_items', "for (const table of ['scheduled_items']);"],
        ['media', "'select 1 from users join media on true'"],
        ['media', "'DELETE FROM media'"],
        ['media', "'select 1 from users u, media m where true'"],
        ['erasures', "whenExists('erasures e where due_at < now()')"],
        ['reports', "const QUEUE = { table: 'reports', key: ['id'] }"],
        ['holds', "'select from holds'"],
        ['parley_push.unread', "'truncate parley_push.unread'"],
        [
          'parley_push.unread',
          "import { SCHEMA } from '../../push/push-schema.ts'; `${SCHEMA}.unread`",
        ],
        ['parley_tables.messages_N', "'select from parley_tables.messages_2'"],
      ] as const)
        assert.deepEqual(check(file, text), [table], text);
      for (const text of [
        "'select from calls join users using (user_id)'",
        "// select from scheduled_items\n'remove the folder from media storage'",
        "const JOB = { name: 'notifying admins', table: 'reports' }",
      ])
        assert.deepEqual(check(file, text), [], text);
      assert.deepEqual(check('services/team/scheduling/a.ts', "'select from scheduled_items'"), []);
    });

    it('shares a table only with folders that use it', () => {
      const unused = [...SHARED_TABLES].flatMap(([table, folders]) =>
        folders
          .filter(
            (folder) =>
              !server.some(
                (source) =>
                  (folder === '.' || isInside(source.path, folder)) &&
                  source.text.includes(table) &&
                  findForeignTables(source).includes(table),
              ),
          )
          .map((folder) => `${table} in ${folder}`),
      );
      assert.deepEqual(unused, []);
    });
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

function splitWords(table: Readonly<Record<string, string>>): Map<string, readonly string[]> {
  return new Map(Object.entries(table).map(([key, words]) => [key, words.match(/\S+/g) ?? []]));
}

function mayImport(from: string, to: string): boolean {
  // This released entry point only launches the bundles, and is not part of them.
  if (from === 'server/main.ts') return to === 'tools/bundle/launch.mjs';
  for (const [folder, order] of ORDER) {
    const rank = order.indexOf(getSubfolder(folder, from) ?? '');
    const target = getSubfolder(folder, to);
    if (rank >= 0 && target !== undefined && !order.slice(0, rank + 1).includes(target))
      return false;
  }
  const only = [...ONLY].findLast(([folder]) => isInside(from, folder));
  if (only !== undefined && !isInside(to, ...only.flat())) return false;
  return ![...NEVER].some(([folder, banned]) => isInside(from, folder) && isInside(to, ...banned));
}

function isInside(path: string, ...folders: readonly string[]): boolean {
  return folders.some((folder) => path.startsWith(`${folder}/`));
}

/** Returns `*` for a file directly in the folder, and undefined for a file outside it. */
function getSubfolder(folder: string, path: string): string | undefined {
  const prefix = folder === '.' ? '' : `${folder}/`;
  if (!path.startsWith(prefix)) return undefined;
  return /^([^/]+)\//.exec(path.slice(prefix.length))?.[1] ?? RANKED_AS[path] ?? '*';
}

/** Returns a name such as `web/admin`. */
function getClientFolder(path: string): string | undefined {
  return /^clients\/([^/]+)\/src\/([^/]+)\//.exec(path)?.slice(1).join('/');
}

/** Maps each node to the other nodes that it imports. */
function buildGraph(
  imports: readonly Import[],
  getNode: (path: string) => string | undefined,
): Map<string, Set<string>> {
  const graph = new Map<string, Set<string>>();
  for (const one of imports) {
    const [from, to] = [getNode(one.from), getNode(one.to)];
    if (from !== undefined && to !== undefined && from !== to)
      graph.set(from, (graph.get(from) ?? new Set<string>()).add(to));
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
    isInside(path, 'tests', 'clients/sdk/test')
  );
}

function listFiles(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = posix.join(folder, entry.name);
    if (!entry.isDirectory()) return [path];
    return /^(node_modules|dist.*|data|gen|\..*)$/.test(entry.name) ? [] : listFiles(path);
  });
}

function parse(path: string, text: string): Source {
  const { module, program, comments } = parseSync(path, text);
  const toImport = (specifier: string, kind: Import['kind']): Import => {
    const isPackage = !specifier.startsWith('.');
    return {
      from: path,
      to: isPackage ? specifier : posix.join(dirname(path), specifier),
      isPackage,
      kind,
    };
  };
  const imports = [
    ...module.staticImports.map(({ moduleRequest, entries }) =>
      toImport(
        moduleRequest.value,
        entries.length > 0 && entries.every(({ isType }) => isType) ? 'type' : 'value',
      ),
    ),
    ...module.staticExports
      .flatMap(({ entries }) => entries)
      .flatMap(({ moduleRequest, isType }) =>
        moduleRequest === null ? [] : toImport(moduleRequest.value, isType ? 'type' : 'value'),
      ),
    ...[...text.matchAll(/\bimport\(\s*'([^']+)'/g)].map(([, specifier = '']) =>
      toImport(specifier, 'dynamic'),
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
function findCycles(graph: ReadonlyMap<string, ReadonlySet<string>>): string[] {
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
