import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer, type Server } from 'node:tls';
import { after, before, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { createNodeCertificates } from './node-certificates.ts';
import { getIssuerFingerprint } from './node-trust.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { JOIN_PROTOCOL, handleJoin, requestJoin } from './join-protocol.ts';
import { deriveProof, type JoinCode } from './join-code.ts';

describe('a join request from a new machine', () => {
  const secret = new Uint8Array(16).fill(1);
  const nowMs = (): number => REAL_CLOCK.nowMs();
  const proofs: string[] = [];
  let server: Server;
  let code: JoinCode;

  before(async () => {
    const certificates = await createNodeCertificates(new Uint8Array(32).fill(1), REAL_CLOCK);
    server = createServer({ ...certificates, ALPNProtocols: [JOIN_PROTOCOL] }, (socket) =>
      handleJoin(socket, (proof) => {
        proofs.push(proof);
        return proof === deriveProof(secret)
          ? Promise.resolve(Buffer.from('sealed'))
          : Promise.reject(new ParleyError('BAD_FIELD', 'the code has already been used'));
      }),
    );
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    code = { secret, authority: getIssuerFingerprint(certificates), address };
  });
  after(() => server.close());

  it('returns the result for a valid code proof, or the reason for the rejection', async () => {
    assert.equal(Buffer.from(await requestJoin(code, nowMs)).toString(), 'sealed');
    const other = { ...code, secret: new Uint8Array(16) };
    await assert.rejects(requestJoin(other, nowMs), { message: 'the code has already been used' });
  });

  it('sends nothing to a node with a different certificate authority', async () => {
    proofs.length = 0;
    const other = { ...code, authority: new Uint8Array(16) };
    await assert.rejects(
      requestJoin(other, nowMs),
      /is not trusted: its certificate was not issued by the CA/,
    );
    assert.deepEqual(proofs, []);
  });

  it('identifies the node that does not respond', async () => {
    const closed = createServer().listen(0, '127.0.0.1');
    await once(closed, 'listening');
    const address = `127.0.0.1:${(closed.address() as AddressInfo).port}`;
    closed.close();
    await once(closed, 'close');
    await assert.rejects(requestJoin({ ...code, address }, nowMs), {
      reason: 'BACKEND_UNAVAILABLE',
      message: new RegExp(`cannot reach the node at ${address} .*ECONNREFUSED`),
    });
  });
});
