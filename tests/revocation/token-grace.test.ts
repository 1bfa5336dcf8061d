/** Tests the grace period with the real verifier and client protocol, on a virtual clock. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Caller } from '../../api/methods/caller.ts';
import { ScriptedProtocol } from '../../gateways/testing/scripted-protocol.ts';
import { AccessTokenVerifier } from '../../services/accounts/identity/sessions/access-token-verifier.ts';
import { AccessTokenIssuer } from '../../services/accounts/identity/sessions/access-tokens.ts';
import { newDeviceId, newSessionId, newUserId } from '../../services/accounts/identity/new-ids.ts';
import { GraceSwitch } from '../../services/accounts/access/grace-switch.ts';
import { TokenGrace } from '../../services/accounts/access/token-grace.ts';
import { LocalVerifier } from '../../services/accounts/access/token-verifier.ts';

const MINUTE_MS = 60_000;
const TTL_MS = 10 * MINUTE_MS;
const UNAVAILABLE = new ParleyError('BACKEND_UNAVAILABLE', 'connection refused');
const EXPIRED = { reason: 'TOKEN_EXPIRED' };
const REVOKED = { reason: 'SESSION_REVOKED' };

class Fixture {
  readonly time = new VirtualTime();
  readonly ids = { userId: newUserId(1), deviceId: newDeviceId(1), sessionId: newSessionId(1) };
  readonly verifier: LocalVerifier;
  readonly grace: GraceSwitch;
  readonly #issuer: AccessTokenIssuer;
  readLog: () => Promise<readonly Uint8Array[]> = () => Promise.resolve([]);
  logReads = 0;

  constructor(accessTokenTtlMs = TTL_MS) {
    const { privateKey, publicKey } = generateKeyPairSync('ed25519');
    const { x = '' } = publicKey.export({ format: 'jwk' });
    const keys = { issuer: 'parley', audience: 'parley', keys: [{ keyId: 'k', publicKey: x }] };
    this.#issuer = new AccessTokenIssuer('parley', {
      keyId: 'k',
      privateKey: privateKey.export({ format: 'der', type: 'pkcs8' }),
    });
    this.verifier = new LocalVerifier({
      loadKeys: () => assert.fail('every key is known'),
      verifier: new AccessTokenVerifier({ keys }),
      clock: this.time,
      timers: this.time,
      accessTokenTtlMs,
      listRevokedSessions: () => {
        this.logReads++;
        return this.readLog();
      },
      getBotSession: () => Promise.reject(UNAVAILABLE),
    });
    this.grace = new GraceSwitch({
      onChange: (startMs) => this.verifier.setOutage(startMs),
      log: NOOP_LOGGER,
    });
  }

  revokeInLog(): void {
    this.readLog = () => Promise.resolve([parseId('ses', this.ids.sessionId, 'sid')]);
  }

  issue(ttlMs = TTL_MS): string {
    const nowMs = this.time.nowMs();
    return this.#issuer.issue({ ...this.ids, scope: 'chat', nowMs, ttlMs });
  }

  startOutage(): void {
    this.grace.onPollSuccess();
    this.grace.setOutage(this.time.nowMs());
  }

  connect(caller: Caller): ScriptedProtocol {
    const script = new ScriptedProtocol({ pingIntervalMs: 1e9 }, caller);
    script.wallMs = this.time.nowMs();
    script.getGraceMs = (expired) => this.verifier.getGraceMs(expired);
    return script.connect();
  }

  advance(ms: number, script: ScriptedProtocol): void {
    for (let passedMs = 0; passedMs < ms; passedMs += 5000) {
      this.time.advanceSync(5000);
      script.advance(5000);
    }
  }
}

function countWarnings(script: ScriptedProtocol): number {
  return script.kinds.filter((kind) => kind === 'auth').length;
}

describe('the token grace period during a database outage', () => {
  it('keeps a connection open and accepts its token for an hour after expiry, and no longer', async () => {
    const fixture = new Fixture();
    const token = fixture.issue();
    const script = fixture.connect(await fixture.verifier.verify(token));
    fixture.startOutage();
    fixture.advance(TTL_MS + 60 * MINUTE_MS - 10_000, script);
    assert.equal(script.closed, 0);
    assert.equal((await fixture.verifier.verify(token)).isInGrace, true);
    await assert.rejects(fixture.verifier.verify(`${token.slice(0, -8)}AAAAAAAA`), {
      reason: 'TOKEN_INVALID',
    });
    fixture.advance(15_000, script);
    assert.equal(script.closed, 4005);
    await assert.rejects(fixture.verifier.verify(token), EXPIRED);
  });

  it('does not revive a token that expired before the outage', async () => {
    const fixture = new Fixture();
    const token = fixture.issue();
    fixture.time.advanceSync(TTL_MS);
    fixture.startOutage();
    await assert.rejects(fixture.verifier.verify(token), EXPIRED);
  });

  for (const source of ['database', 'account log'])
    it(`rejects a session throughout if the ${source} reported its revocation`, async () => {
      const fixture = new Fixture();
      const { verifier, time } = fixture;
      const token = fixture.issue();
      if (source === 'database') verifier.revoke({ ...fixture.ids, timeMs: time.nowMs() });
      else verifier.rejectSession((await verifier.verify(token)).session);
      fixture.startOutage();
      for (let minute = 0; minute < 80; minute++) {
        await assert.rejects(verifier.verify(token), minute < 70 ? REVOKED : EXPIRED);
        time.advanceSync(MINUTE_MS);
      }
    });

  it('is not granted by a node that has not read the revocations since it started', async () => {
    const fixture = new Fixture();
    const token = fixture.issue();
    fixture.grace.setOutage(fixture.time.nowMs());
    fixture.time.advanceSync(TTL_MS);
    await assert.rejects(fixture.verifier.verify(token), EXPIRED);
  });

  it('continues while the database serves reads but cannot commit', async () => {
    const fixture = new Fixture();
    const token = fixture.issue();
    fixture.startOutage();
    fixture.grace.onPollSuccess();
    fixture.time.advanceSync(2 * TTL_MS);
    assert.equal((await fixture.verifier.verify(token)).isInGrace, true);
  });

  it('is not granted to a token that was shortened to end with its session', async () => {
    const ttlMs = TTL_MS + 500;
    const fixture = new Fixture(ttlMs);
    fixture.time.advanceSync(700);
    const [full, shortened] = [fixture.issue(ttlMs), fixture.issue(TTL_MS - 1)];
    const script = fixture.connect(await fixture.verifier.verify(shortened));
    fixture.startOutage();
    fixture.advance(TTL_MS + 5000, script);
    assert.equal(script.closed, 4005);
    await assert.rejects(fixture.verifier.verify(shortened), EXPIRED);
    assert.equal((await fixture.verifier.verify(full)).isInGrace, true);
  });

  it('checks the account log once a minute, and only for expired tokens', async () => {
    const fixture = new Fixture();
    const { verifier, time } = fixture;
    const token = fixture.issue();
    fixture.startOutage();
    await verifier.verify(token);
    assert.equal(fixture.logReads, 0);
    time.advanceSync(TTL_MS);
    fixture.readLog = () => Promise.resolve([parseId('ses', newSessionId(1), 'sid')]);
    await Promise.all([verifier.verify(token), verifier.verify(token)]);
    await verifier.verify(token);
    assert.equal(fixture.logReads, 1);
    fixture.revokeInLog();
    time.advanceSync(MINUTE_MS);
    await assert.rejects(verifier.verify(token), REVOKED);
  });

  it('closes a connection that opened after a revocation that this node missed', async () => {
    const fixture = new Fixture();
    fixture.startOutage();
    fixture.revokeInLog();
    const script = fixture.connect(await fixture.verifier.verify(fixture.issue()));
    fixture.advance(TTL_MS + 5000, script);
    await setImmediate();
    fixture.advance(10_000, script);
    assert.equal(script.closed, 4005);
  });

  it('rejects an expired token with a retryable error while the account log is unavailable, but keeps its connection', async () => {
    const fixture = new Fixture();
    const token = fixture.issue();
    const script = fixture.connect(await fixture.verifier.verify(token));
    fixture.startOutage();
    fixture.readLog = () => Promise.reject(new ParleyError('DEADLINE', 'no response'));
    fixture.advance(TTL_MS + 5000, script);
    await assert.rejects(fixture.verifier.verify(token), {
      reason: 'BACKEND_UNAVAILABLE',
      retryAfterMs: 1000,
    });
    fixture.advance(10_000, script);
    assert.equal(script.closed, 0);
    await setImmediate();
    fixture.readLog = () => Promise.resolve([]);
    assert.equal((await fixture.verifier.verify(token)).isInGrace, true);
  });

  it('ends one to two minutes after the outage, with a warning, and a later outage does not revive the token', async () => {
    const fixture = new Fixture();
    const token = fixture.issue();
    const script = fixture.connect(await fixture.verifier.verify(token));
    fixture.startOutage();
    fixture.advance(30 * MINUTE_MS, script);
    fixture.grace.setOutage(undefined);
    fixture.advance(MINUTE_MS - 5000, script);
    assert.equal(script.closed, 0);
    fixture.advance(MINUTE_MS + 15_000, script);
    assert.deepEqual([countWarnings(script), script.closed], [2, 4005]);
    fixture.startOutage();
    await assert.rejects(fixture.verifier.verify(token), EXPIRED);
  });

  it('continues if the database fails again before clients could renew', async () => {
    const fixture = new Fixture();
    const token = fixture.issue();
    fixture.startOutage();
    fixture.time.advanceSync(20 * MINUTE_MS);
    fixture.grace.setOutage(undefined);
    fixture.startOutage();
    fixture.time.advanceSync(20 * MINUTE_MS);
    assert.equal((await fixture.verifier.verify(token)).isInGrace, true);
  });

  it('ends at different times for different sessions', () => {
    const time = new VirtualTime();
    const grace = new TokenGrace(time);
    grace.startOutage(time.nowMs());
    grace.endOutage();
    const expiresAtMs = time.nowMs() + 1;
    const remaining = [0, 64, 192].map((last) =>
      grace.getRemainingMs({ expiresAtMs, session: Uint8Array.of(last) }),
    );
    assert.deepEqual(remaining, [60_000, 75_000, 105_000]);
  });

  it('allows chat calls but no account changes on a connection until its token is renewed', async () => {
    const fixture = new Fixture();
    const token = fixture.issue();
    const staying = fixture.connect(await fixture.verifier.verify(token));
    fixture.startOutage();
    fixture.advance(20 * MINUTE_MS, staying);
    const returning = fixture.connect(await fixture.verifier.verify(token));
    fixture.advance(5000, returning);
    for (const script of [staying, returning]) {
      assert.equal(countWarnings(script), 1);
      const isStarted = (method: string): boolean => {
        const before = script.running.length;
        script.request({ call: { method, request: {} } });
        return script.running.length > before;
      };
      script.frame({ id: 8, auth: { token } });
      script.completeVerify(await fixture.verifier.verify(token));
      assert.notEqual(script.findReply(8)?.error, undefined);
      assert.deepEqual(
        ['Sync.ListConversations', 'Users.Get', 'Users.DeleteMe', 'Devices.Remove'].map(isStarted),
        [true, true, false, false],
      );
      script.frame({ id: 9, auth: { token: 'renewed' } });
      script.completeVerify(await fixture.verifier.verify(fixture.issue()));
      assert.ok(isStarted('Devices.Remove'));
    }
  });
});
