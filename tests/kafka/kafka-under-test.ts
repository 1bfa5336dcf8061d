/**
 * Runs a real Apache Kafka on free ports of 127.0.0.1. Parley connects with TLS and a password, while the test connects
 * without either.
 */
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { JVM_OPTIONS, MAVEN_ENV } from '../jvm-options.ts';

const POM = fileURLToPath(new URL('pom.xml', import.meta.url));
const CLASSPATH = 'org.apache.maven.plugins:maven-dependency-plugin:build-classpath';
/** A JVM starts slowly on a busy machine. */
const START_MS_MAX = 120_000;

export class KafkaUnderTest {
  readonly #directory = mkdtempSync(join(tmpdir(), 'parley-kafka-'));
  readonly #file = join(this.#directory, 'server.properties');
  #classpath = '';
  #child: ChildProcess | undefined;
  #output = '';
  #ports = { open: 0, secured: 0, controller: 0 };

  /** The address that the test connects to. */
  get address(): string {
    return `127.0.0.1:${this.#ports.open}`;
  }

  /** The URL that Parley connects to. */
  get url(): string {
    const options = `sasl=scram-sha-512&ca=${join(this.#directory, 'certificate.pem')}`;
    return `kafkas://parley:s%40cret@127.0.0.1:${this.#ports.secured}/test?${options}`;
  }

  /** `properties` are additional lines of server.properties. */
  async prepare(properties = ''): Promise<void> {
    const directory = this.#directory;
    cpSync(POM, join(directory, 'pom.xml'));
    const args = ['-q', '-B', CLASSPATH, '-Dmdep.outputFile=classpath'];
    await promisify(execFile)('mvn', args, { cwd: directory, env: MAVEN_ENV });
    this.#classpath = readFileSync(join(directory, 'classpath'), 'utf8').trim();
    this.#makeKeys();
    this.#ports = {
      open: await findFreePort(),
      secured: await findFreePort(),
      controller: await findFreePort(),
    };
    writeFileSync(this.#file, this.#properties() + properties);
    const id = randomBytes(16).toString('base64url');
    const password = 'SCRAM-SHA-512=[name=parley,password=s@cret]';
    // Pass the id in the same argument as the flag, because it may start with a dash.
    const format = ['format', `--cluster-id=${id}`, '-c', this.#file, '--add-scram', password];
    await promisify(execFile)('java', [
      ...JVM_OPTIONS,
      '-cp',
      this.#classpath,
      'kafka.tools.StorageTool',
      ...format,
    ]);
  }

  async start(): Promise<void> {
    const args = [...JVM_OPTIONS, '-Xmx512m', '-cp', this.#classpath, 'kafka.Kafka', this.#file];
    const child = spawn('java', args, {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    this.#child = child;
    this.#output = '';
    child.stderr?.on('data', (bytes: Buffer) => (this.#output += bytes.toString()));
    const isReady = (): boolean =>
      / started \(kafka\.server\.KafkaRaftServer\)|Kafka Server started/.test(this.#output);
    await waitFor(isReady, 'Kafka', { timeoutMs: START_MS_MAX }).catch((error: unknown) => {
      throw new Error(this.#output.slice(-4000), { cause: error });
    });
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null) return;
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #makeKeys(): void {
    const named = ['-subj', '/CN=kafka', '-addext', 'subjectAltName=IP:127.0.0.1'];
    const made = ['-days', '2', '-keyout', 'key.pem', '-out', 'certificate.pem'];
    execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...named, ...made], {
      cwd: this.#directory,
      stdio: 'ignore',
    });
    const read = (name: string): string => readFileSync(join(this.#directory, name), 'utf8');
    writeFileSync(join(this.#directory, 'both.pem'), read('key.pem') + read('certificate.pem'));
  }

  #properties(): string {
    const { open, secured, controller } = this.#ports;
    return `
      process.roles=broker,controller
      node.id=1
      controller.quorum.voters=1@127.0.0.1:${controller}
      listeners=OPEN://127.0.0.1:${open},SECURED://127.0.0.1:${secured},CONTROLLER://127.0.0.1:${controller}
      listener.security.protocol.map=OPEN:PLAINTEXT,SECURED:SASL_SSL,CONTROLLER:PLAINTEXT
      inter.broker.listener.name=OPEN
      controller.listener.names=CONTROLLER
      sasl.enabled.mechanisms=SCRAM-SHA-512
      listener.name.secured.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
      ssl.keystore.type=PEM
      ssl.keystore.location=${join(this.#directory, 'both.pem')}
      log.dirs=${join(this.#directory, 'log')}
      num.partitions=3
      offsets.topic.num.partitions=1
      offsets.topic.replication.factor=1
      transaction.state.log.num.partitions=1
      transaction.state.log.replication.factor=1
      transaction.state.log.min.isr=1
      group.initial.rebalance.delay.ms=0
    `.replaceAll(/^ +/gm, '');
  }
}
