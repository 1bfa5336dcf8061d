/**
 * Serves admin.v1 on a socket in the data directory. Only root and the server's OS user can access the socket, and
 * there is no other authorization check.
 */
import { chmodSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { ADMIN_METHODS } from '../platform/service/admin-calls.ts';
import { addMethods, type CallHandler } from '../cluster/links/admin-wire.ts';
import { withSocketPath } from '../platform/data-directory/socket-path.ts';

const SOCKET = 'admin.sock';
/** The socket is created under this name and renamed once its mode is set, so that clients cannot connect before then. */
const MAKING = 'admin.new';
const STOP_MS = 1000;
/** Large enough for one part of a file plus its metadata. */
const MESSAGE_BYTES_MAX: number = 16 * 1024 * 1024;

export function getAdminSocketPath(dataDir: string): string {
  return join(dataDir, SOCKET);
}

export class AdminServer {
  readonly #dataDir: string;
  readonly #server = new Server({ 'grpc.max_receive_message_length': MESSAGE_BYTES_MAX });

  constructor(dataDir: string, answer: CallHandler) {
    this.#dataDir = dataDir;
    addMethods(this.#server, ADMIN_METHODS, answer);
  }

  /**
   * The caller owns the data directory, so any existing socket must have been left behind by a server that was killed.
   * The new socket replaces it atomically.
   */
  async start(): Promise<void> {
    const making = join(this.#dataDir, MAKING);
    rmSync(making, { recursive: true, force: true });
    mkdirSync(making, { mode: 0o700 });
    try {
      const made = join(making, 's');
      await withSocketPath(made, (path) => this.#bind(path));
      chmodSync(made, 0o600);
      renameSync(made, getAdminSocketPath(this.#dataDir));
    } finally {
      rmSync(making, { recursive: true, force: true });
    }
  }

  /** Waits briefly for in-flight calls. Idempotent. */
  async stop(): Promise<void> {
    rmSync(getAdminSocketPath(this.#dataDir), { force: true });
    const closed = new Promise<void>((done) => this.#server.tryShutdown(() => done()));
    const late = setTimeout(() => this.#server.forceShutdown(), STOP_MS);
    await closed;
    clearTimeout(late);
  }

  #bind(path: string): Promise<void> {
    return new Promise((done, fail) => {
      this.#server.bindAsync(`unix:${path}`, ServerCredentials.createInsecure(), (error) =>
        error === null ? done() : fail(error),
      );
    });
  }
}
