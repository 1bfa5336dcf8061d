/** The `missing-scope` scenario: measures what it costs to reject 8 MB from a token that lacks the method's scope. */
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { readCpuSeconds } from '../../tests/harness/machine.ts';
import type { Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const BODY_BYTES = 8_000_000;
const RPC_PATH = '/parley.server.v1.ServerService/BatchUpsertUsers';
/** Includes the work that the server does after it has responded, such as discarding the body. */
const SETTLE_MS = 500;
/** HTTP 403, and PERMISSION_DENIED in gRPC. */
const DENIED = new Set([403, 7]);

export async function runMissingScope(server: ServerUnderLoad): Promise<Report> {
  const { grpc } = await server.runJsonCommand<{ grpc: string }>(['status']);
  const authorization = `Bearer ${await server.createServiceToken('edge')}`;
  const { url, pid = 0 } = server;
  const post = async (path: string, type: string, body: Buffer<ArrayBuffer>): Promise<number> => {
    const headers = { authorization, 'content-type': type };
    const response = await fetch(new URL(path, url), { method: 'POST', headers, body });
    await response.arrayBuffer();
    return response.status;
  };
  const json = (size: number): Buffer<ArrayBuffer> =>
    Buffer.from(`{"users":[${'{},'.repeat(size / 3)}{}]}`);
  const protobuf = (size: number): Buffer<ArrayBuffer> => Buffer.alloc(size, '0a00', 'hex');
  const transports: Record<string, (size: number) => Promise<number>> = {
    rest: (size) => post('/v1/server/users:batchUpsert', 'application/json', json(size)),
    connectJson: (size) => post(RPC_PATH, 'application/json', json(size)),
    connectProtobuf: (size) => post(RPC_PATH, 'application/proto', protobuf(size)),
    grpc: (size) => callGrpc(grpc, authorization, protobuf(size)),
  };
  const report: Record<string, unknown> = {};
  let addedMbMax = 0;
  for (const [name, send] of Object.entries(transports)) {
    // A small request loads the transport's code.
    await send(6);
    // Resets the peak of the resident memory to its current value.
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
    const [mbBefore, cpuBefore] = [readPeakMb(pid), readCpuSeconds([pid])];
    const status = await send(BODY_BYTES);
    await sleep(SETTLE_MS);
    const addedMb = Math.round(readPeakMb(pid) - mbBefore);
    const cpuMs = Math.round(1000 * (readCpuSeconds([pid]) - cpuBefore));
    report[name] = { status, isDenied: DENIED.has(status), addedMb, cpuMs };
    addedMbMax = Math.max(addedMbMax, addedMb);
  }
  return { addedMbMax, ...report };
}

function readPeakMb(pid: number): number {
  const kib = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
  return (Number(kib) * 1024) / 1e6;
}

/** Resolves to the gRPC status. */
function callGrpc(address: string, authorization: string, message: Buffer): Promise<number> {
  const session = connect(`http://${address}`);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return new Promise<number>((resolve, reject) => {
    const onHeaders = (headers: IncomingHttpHeaders): void => {
      if (headers['grpc-status'] !== undefined) resolve(Number(headers['grpc-status']));
    };
    session
      .on('error', reject)
      .request({
        ':method': 'POST',
        ':path': RPC_PATH,
        'content-type': 'application/grpc',
        te: 'trailers',
        authorization,
      })
      .on('response', onHeaders)
      .on('trailers', onHeaders)
      .on('error', reject)
      .on('close', () => reject(new TypeError('the gRPC call ended without a status')))
      .resume()
      .end(Buffer.concat([prefix, message]));
  }).finally(() => setTimeout(() => session.destroy(), SETTLE_MS));
}
