/**
 * Gives each test machine its own network, using network namespaces on one bridge. The process that creates them must
 * also have its own namespace (`unshare --net`), so that nothing touches the real network and everything is removed
 * when the processes exit.
 */
import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

const BRIDGE = 'bridge';
export const OWN_HOST = 254;
/** An unused MAC address. Packets sent to it are silently dropped. */
const NOWHERE = '02:00:00:00:00:00';

/** Returns true if this process can create these networks, which requires root, `unshare`, `nsenter` and `ip`. */
export function canCreateNetworks(): boolean {
  const bridge = ['--net', 'nsenter', 'ip', 'link', 'add', BRIDGE, 'type', 'bridge'];
  return spawnSync('unshare', bridge, { stdio: 'ignore' }).status === 0;
}

/** Returns true if this process is in a network namespace that has not been configured yet. */
export function hasEmptyNetwork(): boolean {
  return execFileSync('ip', ['-o', 'link', 'show', 'up'], { encoding: 'utf8' }) === '';
}

export function getAddress(machine: number): string {
  return `10.77.${machine >>> 8}.${machine & 255}`;
}

export class MachineNetwork {
  /**
   * One process per namespace, because a namespace only exists while it contains a process. They exit when their stdin
   * closes, so they do not outlive this process.
   */
  readonly #keepers = new Map<number, ChildProcess>();

  async start(machines: readonly number[]): Promise<void> {
    if (!hasEmptyNetwork()) throw new TypeError('machines need a network namespace of their own');
    run('ip link set lo up');
    run(`ip link add ${BRIDGE} type bridge`);
    run(`ip address add ${getAddress(OWN_HOST)}/16 dev ${BRIDGE}`);
    run(`ip link set ${BRIDGE} up`);
    for (const machine of machines) {
      const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
      this.#keepers.set(machine, holder);
      await once(holder.stdout, 'data');
      run(`ip link add port${machine} type veth peer name eth0 netns ${holder.pid}`);
      run(`ip link set port${machine} master ${BRIDGE} up`);
      this.#on(machine, 'ip link set lo up');
      this.#on(machine, `ip address add ${getAddress(machine)}/16 dev eth0`);
      this.#on(machine, 'ip link set eth0 up');
    }
  }

  /** Returns the command prefix for running a command on the machine. */
  getCommandPrefix(machine: number): readonly string[] {
    return ['nsenter', '--net', '--target', String(this.#keepers.get(machine)?.pid)];
  }

  /** Silently drops packets in this direction. */
  cut({ from, to }: Direction): void {
    this.#on(from, `ip neighbour replace ${getAddress(to)} lladdr ${NOWHERE} dev eth0`);
  }

  restore({ from, to }: Direction): void {
    this.#on(from, `ip neighbour delete ${getAddress(to)} dev eth0`);
  }

  stop(): void {
    for (const holder of this.#keepers.values()) holder.kill();
  }

  #on(machine: number, command: string): void {
    run(`${this.getCommandPrefix(machine).join(' ')} ${command}`);
  }
}

export interface Direction {
  readonly from: number;
  readonly to: number;
}

function run(command: string): void {
  const [program = '', ...words] = command.split(' ');
  execFileSync(program, words);
}
