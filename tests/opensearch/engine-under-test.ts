/** Runs a real OpenSearch or Elasticsearch from Maven Central on 127.0.0.1, with TLS and the role from the manual. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import {
  checkSearchEngine,
  RestClient,
} from '../../services/indexes/search/opensearch/rest-client.ts';
import { parseSearchUrl } from '../../platform/outbound/search-url.ts';
import { findJava17 } from '../../tools/test/requirements.ts';
import { JVM_OPTIONS, MAVEN_ENV } from '../jvm-options.ts';

const VERSIONS = { opensearch: '3.4.0', elasticsearch: '8.15.5' } as const;
export type Product = keyof typeof VERSIONS;

/** The bcrypt hash of `s@cret`. */
const PASSWORD_HASH = '$2a$04$abcdefghijklmnopqrstuuB7YUM6kCJ8MDyjZ.vGgDxni0wqoKf1W';
/** Neither engine runs as root. */
const ACCOUNT = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : undefined;
const START_MS_MAX = 180_000;

export class EngineUnderTest {
  readonly #product: Product;
  readonly #directory = mkdtempSync(join(tmpdir(), 'parley-search-'));
  readonly #home: string;
  #javaHome = '';
  #port = 0;
  #child: ChildProcess | undefined;

  constructor(product: Product) {
    this.#product = product;
    this.#home = join(this.#directory, `${product}-${VERSIONS[product]}`);
  }

  getUrl(prefix = 'parley'): string {
    return `https://parley:s%40cret@127.0.0.1:${this.#port}/${prefix}?shards=2&replicas=2&ca=${this.#home}/config/cert.pem`;
  }

  createClient(prefix?: string): RestClient {
    return new RestClient(parseSearchUrl(this.getUrl(prefix)));
  }

  async install(): Promise<void> {
    const product = this.#product;
    await this.#fetchArtifact(
      'unpack',
      `org.${product}.distribution.integ-test-zip:${product}:${VERSIONS[product]}:zip`,
      this.#directory,
    );
    const java = product === 'opensearch' ? 'java' : findJava17();
    if (java === undefined)
      throw new Error(`${product} needs Java 17: install it or set JAVA_HOME`);
    const { stderr } = await this.#run(java, '-XshowSettings:properties', '-version');
    this.#javaHome = /java\.home = (.*)/.exec(stderr)?.[1] ?? '';
    const request =
      'req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=search -addext subjectAltName=IP:127.0.0.1';
    const config = join(this.#home, 'config');
    await this.#run(
      'openssl',
      ...request.split(' '),
      '-keyout',
      `${config}/key.pem`,
      '-out',
      `${config}/cert.pem`,
    );
    this.#port = await findFreePort();
    this.#writeConfig(
      'jvm.options',
      [
        ...JVM_OPTIONS,
        '-Xms512m',
        '-Xmx512m',
        `-Djava.io.tmpdir=${this.#directory}`,
        ...(product === 'opensearch' ? ['-javaagent:agent/opensearch-agent.jar'] : []),
      ].join('\n'),
    );
    this.#writeConfig(`${product}.yml`, {
      'network.host': '127.0.0.1',
      'http.port': this.#port,
      'transport.port': await findFreePort(),
      'discovery.type': 'single-node',
      'cluster.routing.allocation.disk.threshold_enabled': false,
      ...(product === 'opensearch'
        ? await this.#configureOpenSearch()
        : this.#configureElasticsearch()),
    });
    if (ACCOUNT) await this.#run('chown', '-R', `${ACCOUNT.uid}:${ACCOUNT.gid}`, this.#directory);
  }

  async start(): Promise<void> {
    const child = spawn('bash', [join(this.#home, 'bin', this.#product)], {
      ...ACCOUNT,
      cwd: this.#home,
      env: {
        PATH: '/usr/bin:/bin',
        OPENSEARCH_JAVA_HOME: this.#javaHome,
        OPENSEARCH_TMPDIR: this.#directory,
        ES_JAVA_HOME: this.#javaHome,
        ES_TMPDIR: this.#directory,
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child = child;
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (bytes: Buffer) => (output = (output + bytes.toString()).slice(-4_000)));
    await waitFor(
      async () => {
        if (child.exitCode !== null) throw new Error(`${this.#product} exited: ${output}`);
        return (await checkSearchEngine(this.getUrl())) === undefined;
      },
      () => `${this.#product} to start: ${output}`,
      { timeoutMs: START_MS_MAX },
    );
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null) return;
    const exited = once(child, 'exit');
    // Elasticsearch runs under a launcher, which must pass the signal on.
    child.kill(this.#product === 'opensearch' ? 'SIGKILL' : 'SIGTERM');
    await exited;
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async #configureOpenSearch(): Promise<object> {
    const plugin = join(this.#home, 'plugins/opensearch-security');
    await this.#fetchArtifact(
      'unpack',
      `org.opensearch.plugin:opensearch-security:${VERSIONS.opensearch}.0:zip`,
      plugin,
    );
    // The plugin extends rule-framework, which this minimal distribution lacks, and inherits Commons Collections from it.
    appendFileSync(join(plugin, 'plugin-descriptor.properties'), '\nextended.plugins=\n');
    await this.#fetchArtifact('copy', 'org.apache.commons:commons-collections4:4.6.0', plugin);
    const basic = {
      http_enabled: true,
      order: 0,
      http_authenticator: { type: 'basic', challenge: true },
      authentication_backend: { type: 'intern' },
    };
    const role = {
      cluster_permissions: ['cluster_composite_ops'],
      index_permissions: [{ index_patterns: ['parley-*'], allowed_actions: ['indices_all'] }],
    };
    const files = {
      config: { config: { dynamic: { authc: { basic } } } },
      internal_users: { parley: { hash: PASSWORD_HASH } },
      roles: { parley: role },
      roles_mapping: { parley: { users: ['parley'] } },
      ...{ action_groups: {}, tenants: {}, nodes_dn: {}, allowlist: {} },
    };
    mkdirSync(join(this.#home, 'config/opensearch-security'));
    for (const [name, content] of Object.entries(files))
      this.#writeConfig(`opensearch-security/${name}.yml`, {
        _meta: { type: name.replace('_', ''), config_version: 2 },
        ...content,
      });
    const tls = {
      pemcert_filepath: 'cert.pem',
      pemkey_filepath: 'key.pem',
      pemtrustedcas_filepath: 'cert.pem',
    };
    return {
      // A cluster that balances three zones rejects an index with two copies.
      'node.attr.zone': 'a',
      'cluster.routing.allocation.awareness': {
        attributes: 'zone',
        'force.zone.values': 'a,b,c',
        balance: true,
      },
      'plugins.security': {
        allow_default_init_securityindex: true,
        ssl: { transport: tls, http: { enabled: true, ...tls } },
      },
    };
  }

  #configureElasticsearch(): object {
    this.#writeConfig('users', `parley:${PASSWORD_HASH}\n`);
    this.#writeConfig('users_roles', 'parley:parley\n');
    this.#writeConfig(
      'roles.yml',
      'parley:\n  indices: [{ names: ["parley-*"], privileges: [all] }]\n',
    );
    return {
      'xpack.security': {
        enabled: true,
        'autoconfiguration.enabled': false,
        'http.ssl': { enabled: true, key: 'key.pem', certificate: 'cert.pem' },
      },
    };
  }

  /** JSON is valid YAML. */
  #writeConfig(name: string, content: string | object): void {
    writeFileSync(
      join(this.#home, 'config', name),
      typeof content === 'string' ? content : JSON.stringify(content, undefined, 2),
    );
  }

  async #fetchArtifact(goal: 'copy' | 'unpack', artifact: string, into: string): Promise<void> {
    await this.#run(
      'mvn',
      '-q',
      '-B',
      `org.apache.maven.plugins:maven-dependency-plugin:${goal}`,
      `-Dartifact=${artifact}`,
      `-DoutputDirectory=${into}`,
    );
  }

  #run(program: string, ...args: readonly string[]): Promise<{ readonly stderr: string }> {
    return promisify(execFile)(program, args, { cwd: this.#directory, env: MAVEN_ENV });
  }
}
