import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import type { Clock } from '../../core/clock.ts';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import {
  parseAuthority,
  issueCertificate,
  generateAuthority,
  exportPem,
  type Authority,
} from './node-certificates.ts';
import { checkOwnCertificate } from './node-trust.ts';
import { issueTestCertificate } from './testing/test-certificate.ts';

const DAY_MS = 24 * 3_600_000;
const NOW_MS = REAL_CLOCK.nowMs();
const clock: Clock = { ...REAL_CLOCK, nowMs: () => NOW_MS };

describe('a node’s configured certificate', () => {
  let authority: Authority;
  let good: PemBundle;
  before(async () => {
    authority = await generateAuthority(clock);
    good = await issueCertificate(authority, clock, 30);
  });

  const findProblem = (pems: PemBundle, nowMs = NOW_MS): string | undefined =>
    checkOwnCertificate(pems, '10.0.0.1', nowMs);

  it('is accepted if other nodes would accept it', async () => {
    assert.equal(findProblem(good), undefined);
    const { ca } = good;
    const named = { ...(await issueTestCertificate('10.0.0.1', authority)), ca };
    assert.equal(findProblem(named), undefined);
  });

  it('is rejected if other nodes would reject it', async () => {
    const other = await issueCertificate(await generateAuthority(clock), clock);
    const { ca } = good;
    assert.match(
      findProblem({ ...other, ca }) ?? '',
      /not signed by a CA in PARLEY_NODE_TLS_CA_FILE/,
    );
    assert.match(findProblem({ ...good, ca: 'nothing' }) ?? '', /CA_FILE contains no certificate/);
    assert.match(findProblem(good, NOW_MS + 31 * DAY_MS) ?? '', /expired/);
    assert.match(findProblem(good, NOW_MS - 31 * DAY_MS) ?? '', /not valid yet/);
    const elsewhere = { ...(await issueTestCertificate('10.0.0.2', authority)), ca };
    assert.match(findProblem(elsewhere) ?? '', /names neither/);
    const forServers = {
      ...(await issueTestCertificate('10.0.0.1', authority, ['serverAuth'])),
      ca,
    };
    assert.match(findProblem(forServers) ?? '', /clientAuth/);
  });

  it('may be signed by an intermediate authority', async () => {
    const between = await issueTestCertificate('Between', authority, 'authority');
    const own = await issueCertificate(await parseAuthority(between), clock);
    assert.equal(findProblem({ ...own, cert: own.cert + between.cert, ca: good.ca }), undefined);
    assert.match(findProblem({ ...own, ca: good.ca }) ?? '', /not signed by a CA/);
  });

  it('can come from an authority that was written to files', async () => {
    const cert = authority.certificate.toString('pem');
    const read = await parseAuthority({ cert, key: await exportPem(authority.key) });
    assert.equal(findProblem({ ...(await issueCertificate(read, clock)), ca: good.ca }), undefined);
  });
});
