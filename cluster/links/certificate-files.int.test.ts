import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { loadAuthority, createAuthority, writeNodeCertificate } from './certificate-files.ts';
import { deriveAuthority } from './node-certificates.ts';
import { checkOwnCertificate } from './node-trust.ts';

describe('files written by parley ca', () => {
  let root = '';
  beforeEach(() => (root = mkdtempSync(join(tmpdir(), 'parley-ca-'))));
  afterEach(() => rmSync(root, { recursive: true }));

  const at = (...names: string[]): string => join(root, ...names);
  const readText = (...names: string[]): string => readFileSync(at(...names), 'utf8');
  const pemsIn = (folder: string): PemBundle => ({
    cert: readText(folder, 'cert.pem'),
    key: readText(folder, 'key.pem'),
    ca: readText(folder, 'ca.pem'),
  });
  const issueBy = async (authority: string, folder: string): Promise<void> =>
    writeNodeCertificate(
      at(folder),
      { authority: await loadAuthority(at(authority)), days: 30 },
      REAL_CLOCK,
    );
  const findProblem = (pems: PemBundle): string | undefined =>
    checkOwnCertificate(pems, 'host', REAL_CLOCK.nowMs());

  it('create the authority once and issue node certificates repeatedly', async () => {
    const key = await createAuthority(at('ours'), REAL_CLOCK);
    assert.equal(statSync(key).mode & 0o777, 0o600);
    await assert.rejects(createAuthority(at('ours'), REAL_CLOCK), /already exists/);
    await issueBy('ours', 'node-1');
    const first = pemsIn('node-1');
    assert.equal(findProblem(first), undefined);
    await issueBy('ours', 'node-1');
    const second = pemsIn('node-1');
    assert.equal(findProblem(second), undefined);
    assert.notEqual(second.cert, first.cert);
    assert.equal(second.ca, first.ca);
    await assert.rejects(loadAuthority(at('node-1')), { reason: 'BAD_FIELD' });
  });

  it('keep a node trusting its known authorities after it gets a certificate from another one', async () => {
    const authority = await deriveAuthority(new Uint8Array(32).fill(1), REAL_CLOCK);
    await writeNodeCertificate(at('node-1'), { authority, days: 30 }, REAL_CLOCK);
    const { cert, key } = pemsIn('node-1');
    await createAuthority(at('ours'), REAL_CLOCK);
    await issueBy('ours', 'node-1');
    const moved = pemsIn('node-1');
    assert.equal(findProblem(moved), undefined);
    assert.equal(findProblem({ cert, key, ca: moved.ca }), undefined);
  });
});
