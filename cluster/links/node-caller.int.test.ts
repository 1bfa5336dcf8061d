import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import { credentials, Server, ServerCredentials } from '@grpc/grpc-js';
import { describe, it } from 'mocha';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { AdminService } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import { NodeCaller } from './node-caller.ts';
import { createNodeCertificates } from './node-certificates.ts';
import { ANY_NODE } from './node-trust.ts';

const DAY_MS = 86_400_000;

describe('a failed call to another node', () => {
  for (const [title, cause, secret, ageMs] of [
    ['lacks the method', 'version', 1, 0],
    ['has another key file', 'untrusted', 2, 0],
    ['has an expired certificate', 'certificate', 1, 11 * 365 * DAY_MS],
  ] as const)
    it(`has the cause "${cause}" if that node ${title}`, async () => {
      const own = await createNodeCertificates(Buffer.alloc(32, 1), REAL_CLOCK);
      const clock = { ...REAL_CLOCK, nowMs: () => REAL_CLOCK.nowMs() - ageMs };
      const { cert, key } = await createNodeCertificates(Buffer.alloc(32, secret), clock);
      const pair = { cert_chain: Buffer.from(cert), private_key: Buffer.from(key) };
      const server = new Server();
      const bind = promisify(server.bindAsync.bind(server));
      const port = await bind('127.0.0.1:0', ServerCredentials.createSsl(null, [pair]));
      const caller = new NodeCaller({
        'grpc.enable_http_proxy': 0,
        'grpc.ssl_target_name_override': ANY_NODE,
      });
      const call = caller.call({
        address: `127.0.0.1:${port}`,
        credentials: credentials.createSsl(Buffer.from(own.ca ?? '')),
        method: AdminService.method.getNode,
        request: new Uint8Array(),
      });
      await assert.rejects(call, { details: { cause } }).finally(() => server.forceShutdown());
    });
});
