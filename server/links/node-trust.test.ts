import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import type { Clock } from '../../core/clock.ts';
import type { Pems } from '../../gateways/http/tls-certificate.ts';
import { REAL_CLOCK } from '../../services/system/real-time.ts';
import { authorityIn, issue, newAuthority, pemOf, type Authority } from './node-certificates.ts';
import { ownFault } from './node-trust.ts';
import { certificateFor } from './testing/certificate-for.ts';

const DAY_MS = 24 * 3_600_000;
const NOW_MS = REAL_CLOCK.nowMs();
const clock: Clock = { ...REAL_CLOCK, nowMs: () => NOW_MS };

describe('a node’s configured certificate', () => {
  let authority: Authority;
  let good: Pems;
  before(async () => {
    authority = await newAuthority(clock);
    good = await issue(authority, clock, 30);
  });

  const faultOf = (pems: Pems, nowMs = NOW_MS): string | undefined =>
    ownFault(pems, '10.0.0.1', nowMs);

  it('is accepted if other nodes would accept it', async () => {
    assert.equal(faultOf(good), undefined);
    const { ca } = good;
    const named = { ...(await certificateFor('10.0.0.1', authority)), ca };
    assert.equal(faultOf(named), undefined);
  });

  it('is rejected if other nodes would reject it', async () => {
    const other = await issue(await newAuthority(clock), clock);
    const { ca } = good;
    assert.match(faultOf({ ...other, ca }) ?? '', /not signed by a CA in PARLEY_NODE_TLS_CA_FILE/);
    assert.match(faultOf({ ...good, ca: 'nothing' }) ?? '', /CA_FILE contains no certificate/);
    assert.match(faultOf(good, NOW_MS + 31 * DAY_MS) ?? '', /expired/);
    assert.match(faultOf(good, NOW_MS - 31 * DAY_MS) ?? '', /not valid yet/);
    const elsewhere = { ...(await certificateFor('10.0.0.2', authority)), ca };
    assert.match(faultOf(elsewhere) ?? '', /names neither/);
    const forServers = { ...(await certificateFor('10.0.0.1', authority, ['serverAuth'])), ca };
    assert.match(faultOf(forServers) ?? '', /clientAuth/);
  });

  it('may be signed by an intermediate authority', async () => {
    const between = await certificateFor('Between', authority, 'authority');
    const own = await issue(await authorityIn(between), clock);
    assert.equal(faultOf({ ...own, cert: own.cert + between.cert, ca: good.ca }), undefined);
    assert.match(faultOf({ ...own, ca: good.ca }) ?? '', /not signed by a CA/);
  });

  it('can come from an authority that was written to files', async () => {
    const cert = authority.certificate.toString('pem');
    const read = await authorityIn({ cert, key: await pemOf(authority.key) });
    assert.equal(faultOf({ ...(await issue(read, clock)), ca: good.ca }), undefined);
  });
});
