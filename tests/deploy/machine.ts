/** A disposable machine with its own process, mount and network namespaces. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const BOOT_SCRIPT = fileURLToPath(new URL('boot-systemd.sh', import.meta.url));
const OUTPUT_CHARS_MAX = 64 * 1024;

export interface Mount {
  readonly from: string;
  readonly to: string;
  readonly isReadOnly?: boolean;
}

export interface ExitResult {
  readonly code: number | null;
  readonly out: string;
  /** Combined stdout and stderr. */
  readonly output: string;
}

export interface RunningProcess {
  readonly pid: number | undefined;
  readonly ended: Promise<ExitResult>;
  readonly getOutput: () => string;
  readonly hasExited: () => boolean;
  readonly signal: (name: NodeJS.Signals) => void;
}

export class Machine {
  /** The host PID of the machine's first process. */
  readonly pid: number;
  readonly #holder: ChildProcess;
  readonly #folder: string | undefined;

  private constructor(holder: ChildProcess, pid: number, folder?: string) {
    this.pid = pid;
    this.#holder = holder;
    this.#folder = folder;
  }

  /** Runs on an in-memory overlay of the host's file system. Changes persist only in the mounted directories. */
  static async start(mounts: readonly Mount[], isReadOnly = false): Promise<Machine> {
    const folder = mkdtempSync(join(tmpdir(), 'parley-machine-'));
    const script = [
      `mount -t tmpfs none ${folder}; cd ${folder}; mkdir -m 755 upper work root`,
      'mount -t overlay none -o lowerdir=/,upperdir=upper,workdir=work root',
      'mount -t proc none root/proc; ip link set lo up',
      'for place in dev run tmp; do mount -t tmpfs none root/$place; done; mkdir -m 1777 root/dev/shm',
      'ln -s /proc/self/fd root/dev/fd; ln -s fd/0 root/dev/stdin',
      'for name in null zero urandom; do touch root/dev/$name; mount --bind /dev/$name root/dev/$name; done',
      ...mounts.flatMap(({ from, to, isReadOnly: isKept = false }) => [
        `if [ -d '${from}' ]; then mkdir -p root${to}; else rm -f root${to}; touch root${to}; fi`,
        `mount --bind -o ${isKept ? 'ro' : 'rw'} '${from}' root${to}`,
      ]),
      isReadOnly ? 'mount -o remount,bind,ro root' : '',
      // The shell acts as init and reaps orphans. It exits when this process does, because this process holds its stdin
      // open.
      `exec chroot root sh -c 'echo up; cat; exit'`,
    ];
    const apart = ['--mount', '--net', '--ipc', '--pid', '--fork', '--kill-child'];
    const holder = spawn('unshare', [...apart, 'sh', '-ec', script.join('\n')]);
    const { ended } = watchProcess(holder);
    const failure = await Promise.race([once(holder.stdout, 'data').then(() => undefined), ended]);
    assert.equal(failure?.output, undefined);
    return new Machine(holder, getChildPid(holder), folder);
  }

  /** Boots the system in `root` with its own systemd. */
  static async boot(root: string, mounts: readonly Mount[]): Promise<Machine> {
    const binds = mounts.map(
      ({ from, to, isReadOnly = false }) => `--bind${isReadOnly ? '-ro' : ''}=${from}:${to}`,
    );
    const holder = spawn('unshare', ['--mount', 'sh', BOOT_SCRIPT, root, ...binds]);
    const { getOutput, hasExited } = watchProcess(holder);
    await waitFor(
      () => /Reached target.*Multi-User/.test(getOutput()) || hasExited(),
      getOutput,
      RETRY,
    );
    assert.ok(!hasExited(), getOutput());
    return new Machine(holder, getChildPid({ pid: getChildPid(holder) }));
  }

  /** Returns the host path of a file inside the machine. */
  toHostPath(inside: string): string {
    return `/proc/${this.pid}/root${inside}`;
  }

  /** Runs a command as root with only these environment variables. */
  spawn(command: readonly string[], env: Readonly<Record<string, string>> = {}): RunningProcess {
    const enter = [
      '--target',
      `${this.pid}`,
      '--mount',
      '--net',
      '--ipc',
      '--uts',
      '--pid',
      '--root',
      '--wd',
    ];
    const variables = Object.entries({ PATH, ...env }).map(([name, value]) => `${name}=${value}`);
    const program = [...enter, 'env', '-i', ...variables, ...command];
    return watchProcess(spawn('nsenter', program, { stdio: ['ignore', 'pipe', 'pipe'] }));
  }

  tryShell(script: string): Promise<ExitResult> {
    return this.spawn(['sh', '-ec', script]).ended;
  }

  /** Runs a script, asserts that it succeeds, and returns its output. */
  async sh(script: string): Promise<string> {
    const { code, output } = await this.tryShell(script);
    assert.equal(code, 0, `${script}\n${output}`);
    return output;
  }

  /** Calls the plain API from inside the machine. */
  async call(
    url: string,
    body?: object,
    more: readonly string[] = [],
  ): Promise<Record<string, string>> {
    const headers = ['content-type: application/json', ...more];
    const sent = body === undefined ? [] : ['--data', JSON.stringify(body)];
    const curl = ['curl', '-sS', '--fail-with-body', ...headers.flatMap((line) => ['-H', line])];
    const { code, out, output } = await this.spawn([...curl, ...sent, url]).ended;
    assert.equal(code, 0, `${url}: ${output}`);
    return JSON.parse(out) as Record<string, string>;
  }

  /** Shuts down a machine that runs systemd. */
  async powerOff(): Promise<void> {
    await Promise.all([once(this.#holder, 'exit'), this.tryShell('systemctl poweroff')]);
  }

  /** Stops the machine abruptly, like a power failure, except that data in the kernel's page cache survives. */
  async kill(): Promise<void> {
    if (this.#holder.exitCode !== null || this.#holder.signalCode !== null) return;
    const exited = once(this.#holder, 'exit');
    process.kill(this.pid, 'SIGKILL');
    await exited;
    if (this.#folder !== undefined) rmdirSync(this.#folder);
  }
}

/** Retry options for commands that fail until a service has started. */
export const RETRY = { timeoutMs: 180_000, intervalMs: 1000 };

/** Two users who message each other through the plain API. */
export class ChatPair {
  #machine: Machine;
  readonly #ana: Record<string, string>;
  readonly #bob: Record<string, string>;
  readonly #written: string[] = [];

  private constructor(machine: Machine, ana: Record<string, string>, bob: Record<string, string>) {
    this.#machine = machine;
    this.#ana = ana;
    this.#bob = bob;
  }

  static async create(
    machine: Machine,
    url: string,
    inviteCodes: Readonly<Record<string, string>> = {},
  ): Promise<ChatPair> {
    const signUp = (username: string): Promise<Record<string, string>> =>
      machine.call(`${url}/signup`, {
        username,
        password: 'correct horse',
        invite_code: inviteCodes[username],
      });
    return new ChatPair(machine, await signUp('ana'), await signUp('bob'));
  }

  /** Continues the conversation from another machine. */
  moveTo(machine: Machine): void {
    this.#machine = machine;
  }

  /** Retries until the message is accepted, as clients do during shard leader changes. */
  async send(url: string, content: string): Promise<void> {
    const message = { receiver_id: this.#bob['user_id'], content };
    const key = `idempotency-key: message-${this.#written.length}`;
    await waitForSuccess(
      async () =>
        this.#machine.call(`${url}/messages`, message, [await this.#signedIn(url, 'ana'), key]),
      RETRY,
    );
    this.#written.push(content);
  }

  /** Checks that the other user can sign in again and see all messages. */
  async assertComplete(url: string): Promise<void> {
    const path = `${url}/get-chat-history?user_id=${this.#ana['user_id']}`;
    const bob = await this.#signedIn(url, 'bob');
    const history = JSON.stringify(await this.#machine.call(path, undefined, [bob]));
    const found = [...history.matchAll(/"content":"([^"]*)"/g)].map(([, text = '']) => text);
    assert.deepEqual(found.toSorted(), this.#written.toSorted());
  }

  async #signedIn(url: string, username: string): Promise<string> {
    const who = await this.#machine.call(`${url}/login`, { username, password: 'correct horse' });
    return `authorization: Bearer ${who['access_token']}`;
  }
}

export function watchProcess(child: ChildProcess): RunningProcess {
  let out = '';
  let output = '';
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    out = (out + text).slice(-OUTPUT_CHARS_MAX);
  });
  for (const stream of [child.stdout, child.stderr])
    stream?.setEncoding('utf8').on('data', (text: string) => {
      output = (output + text).slice(-OUTPUT_CHARS_MAX);
    });
  return {
    pid: child.pid,
    ended: once(child, 'close').then(() => ({ code: child.exitCode, out, output })),
    getOutput: () => output,
    hasExited: () => child.stderr?.readableEnded === true,
    signal: (name) => process.kill(getChildPid(child), name),
  };
}

/** unshare and nsenter stay outside the namespaces and wait for the process that they started inside. */
function getChildPid({ pid }: Pick<ChildProcess, 'pid'>): number {
  const child = Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'));
  assert.ok(child > 1, `process ${pid} has no child`);
  return child;
}
