import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  type ConnectionEffect,
  type ConnectionEvent,
  ConnectionMachine,
} from './connection-machine.ts';
import { ANA, BO, textContent, ClientFixture } from '../../test/client-fixture.ts';

/** Feeds events to the machine at chosen times and returns its effects. */
class MachineDriver {
  readonly machine = new ConnectionMachine(4_000);
  nowMs = 0;
  randomValue = 0.5;

  step(event: ConnectionEvent): readonly ConnectionEffect[] {
    return this.machine.step(event, {
      nowMs: 1_000_000 + this.nowMs,
      monotonicMs: this.nowMs,
      chance: this.randomValue,
    });
  }

  live(): void {
    this.step({ is: 'start' });
    this.step({ is: 'credential', token: 't', expiresInMs: 600_000 });
    this.step({ is: 'opened' });
    this.step({ is: 'ready', baseMs: 500, maxMs: 30_000 });
    this.step({ is: 'caught-up' });
    assert.equal(this.machine.phase, 'live');
  }
}

function findRetryMs(effects: readonly ConnectionEffect[]): number | undefined {
  for (const effect of effects)
    if (effect.is === 'timer' && effect.name === 'retry') return effect.ms;
  return undefined;
}

function getKinds(effects: readonly ConnectionEffect[]): string[] {
  return effects.filter((e) => e.is !== 'timer' && e.is !== 'clear').map((e) => e.is);
}

describe('connection machine', () => {
  it('requests a credential, connects, sends hello, becomes ready, catches up and goes live', () => {
    const script = new MachineDriver();
    assert.deepEqual(getKinds(script.step({ is: 'start' })), ['credential']);
    assert.equal(script.machine.phase, 'connecting');
    const credential = { is: 'credential' as const, token: 't', expiresInMs: 60_000 };
    assert.deepEqual(getKinds(script.step(credential)), ['open']);
    assert.deepEqual(script.step({ is: 'opened' }), [{ is: 'hello', token: 't' }]);
    script.step({ is: 'ready', baseMs: 500, maxMs: 30_000 });
    assert.equal(script.machine.phase, 'catching-up');
    script.step({ is: 'caught-up' });
    assert.equal(script.machine.phase, 'live');
  });

  it('waits random(0, min(max, base·2^n)) before each attempt and resets the backoff after a stable connection (S16)', () => {
    const script = new MachineDriver();
    script.live();
    script.randomValue = 0.999;
    const waits: number[] = [];
    for (let i = 0; i < 9; i++) {
      const ms = findRetryMs(script.step({ is: 'closed', code: 1006, reason: '' }));
      waits.push(Math.round((ms ?? -1) / 0.999));
      script.nowMs += ms ?? 0;
      assert.equal(script.machine.phase, 'offline');
      script.step({ is: 'timer', name: 'retry' });
    }
    assert.deepEqual(waits, [500, 1000, 2000, 4000, 8000, 16000, 30000, 30000, 30000]);
    script.step({ is: 'opened' });
    script.step({ is: 'ready', baseMs: 500, maxMs: 30_000 });
    script.step({ is: 'timer', name: 'stable' });
    assert.equal(
      Math.round((findRetryMs(script.step({ is: 'closed', code: 1006, reason: '' })) ?? 0) / 0.999),
      500,
    );
  });

  it('keeps backing off if the server accepts and immediately drops connections', () => {
    const script = new MachineDriver();
    script.live();
    script.randomValue = 0.999;
    let last = 0;
    for (let i = 0; i < 5; i++) {
      const ms = findRetryMs(script.step({ is: 'closed', code: 1011, reason: '' })) ?? 0;
      assert.ok(ms > last);
      last = ms;
      script.nowMs += ms;
      script.step({ is: 'timer', name: 'retry' });
      script.step({ is: 'opened' });
      script.step({ is: 'ready', baseMs: 500, maxMs: 30_000 });
    }
  });

  it('waits at least retryAfterMs, even when the network comes back (S16)', () => {
    const script = new MachineDriver();
    script.step({ is: 'start' });
    script.step({ is: 'credential', token: 't', expiresInMs: 600_000 });
    script.step({ is: 'opened' });
    const ms = findRetryMs(
      script.step({ is: 'refused', reason: 'OVERLOADED', retryAfterMs: 9_000 }),
    );
    assert.equal(ms, 9_000);
    script.nowMs = 2_000;
    const nudged = findRetryMs(script.step({ is: 'signal', signal: 'online' })) ?? 0;
    assert.ok(nudged >= 7_000 && nudged <= 8_000);
  });

  it('retries within a second after an online or focus event (S16)', () => {
    const script = new MachineDriver();
    script.live();
    script.randomValue = 0.9;
    for (let i = 0; i < 8; i++) {
      const ms = findRetryMs(script.step({ is: 'closed', code: 1006, reason: '' })) ?? 0;
      script.nowMs += ms;
      script.step({ is: 'timer', name: 'retry' });
    }
    script.step({ is: 'closed', code: 1006, reason: '' });
    for (const signal of ['online', 'wake'] as const) {
      const ms = findRetryMs(script.step({ is: 'signal', signal })) ?? Number.POSITIVE_INFINITY;
      assert.ok(ms <= 1_000);
    }
  });

  it('pings after focus, and reconnects if the server is silent (S16)', () => {
    const script = new MachineDriver();
    script.live();
    assert.deepEqual(getKinds(script.step({ is: 'signal', signal: 'wake' })), ['ping']);
    assert.deepEqual(getKinds(script.step({ is: 'silent' })), ['close']);
    assert.equal(script.machine.phase, 'offline');
    assert.equal(script.machine.reason, 'PING_TIMEOUT');
  });

  it('abandons an attempt that is not ready within 4 s (S15)', () => {
    const script = new MachineDriver();
    script.step({ is: 'start' });
    const opened = script.step({ is: 'credential', token: 't', expiresInMs: 600_000 });
    assert.ok(opened.some((e) => e.is === 'timer' && e.name === 'ready' && e.ms === 4_000));
    assert.deepEqual(getKinds(script.step({ is: 'timer', name: 'ready' })), ['close']);
    assert.equal(script.machine.phase, 'offline');
  });

  it('reuses a valid credential for every reconnect without requesting a new one (S17)', () => {
    const script = new MachineDriver();
    script.live();
    for (let i = 0; i < 5; i++) {
      script.step({ is: 'closed', code: 1006, reason: '' });
      assert.deepEqual(getKinds(script.step({ is: 'timer', name: 'retry' })), ['open']);
    }
  });

  it('does not use an expired credential and rejects one that is already expired when supplied (S17)', () => {
    const script = new MachineDriver();
    script.live();
    script.step({ is: 'closed', code: 1006, reason: '' });
    script.nowMs = 700_000;
    assert.deepEqual(
      script.step({ is: 'timer', name: 'retry' }).filter((e) => e.is === 'credential'),
      [{ is: 'credential', why: 'expiring' }],
    );
    const expired = script.step({ is: 'credential', token: 'old', expiresInMs: 0 });
    assert.ok(!getKinds(expired).includes('open'));
    assert.equal(script.machine.reason, 'TOKEN_EXPIRED');
    assert.ok((findRetryMs(expired) ?? -1) >= 0);
  });

  it('requests a credential once on an expiry warning and sends it over the open connection (S17)', () => {
    const script = new MachineDriver();
    script.live();
    assert.deepEqual(script.step({ is: 'expiring' }), [{ is: 'credential', why: 'expiring' }]);
    assert.deepEqual(script.step({ is: 'expiring' }), []);
    assert.deepEqual(
      getKinds(script.step({ is: 'credential', token: 'u', expiresInMs: 600_000 })),
      ['auth'],
    );
    assert.equal(script.machine.phase, 'live');
  });

  it('requests a new credential immediately after a rejection, backs off after a second one, and gives up only on TOKEN_INVALID (S17, case 22)', () => {
    const script = new MachineDriver();
    script.live();
    assert.deepEqual(getKinds(script.step({ is: 'closed', code: 4005, reason: 'TOKEN_EXPIRED' })), [
      'credential',
    ]);
    script.step({ is: 'credential', token: 'u', expiresInMs: 600_000 });
    script.step({ is: 'opened' });
    const again = script.step({ is: 'refused', reason: 'TOKEN_EXPIRED', retryAfterMs: 0 });
    assert.ok(findRetryMs(again) !== undefined);
    script.step({ is: 'timer', name: 'retry' });
    script.step({ is: 'credential', token: 'v', expiresInMs: 600_000 });
    script.step({ is: 'opened' });
    const over = script.step({ is: 'refused', reason: 'TOKEN_INVALID', retryAfterMs: 0 });
    assert.ok(getKinds(over).includes('signed-out'));
    assert.equal(script.machine.phase, 'stopped');
  });

  it('retries a temporarily unavailable credential and signs out if the session has ended (S17)', () => {
    const script = new MachineDriver();
    script.step({ is: 'start' });
    const failed = script.step({
      is: 'credential-failed',
      reason: 'BACKEND_UNAVAILABLE',
      retryAfterMs: 0,
    });
    assert.ok(findRetryMs(failed) !== undefined);
    script.step({ is: 'timer', name: 'retry' });
    const over = script.step({
      is: 'credential-failed',
      reason: 'SESSION_REVOKED',
      retryAfterMs: 0,
    });
    assert.deepEqual(getKinds(over), ['signed-out']);
  });

  it('reconnects with the last token if the server cannot renew it, and stays signed in if that token is rejected', () => {
    const script = new MachineDriver();
    script.live();
    script.step({ is: 'closed', code: 1006, reason: '' });
    script.nowMs = 700_000;
    const failed = { is: 'credential-failed', reason: 'BACKEND_UNAVAILABLE' } as const;
    script.step({ is: 'timer', name: 'retry' });
    assert.deepEqual(getKinds(script.step({ ...failed, retryAfterMs: 0 })), []);
    for (const reason of ['TOKEN_EXPIRED', 'TOKEN_EXPIRED', 'TOKEN_INVALID'] as const) {
      script.step({ is: 'timer', name: 'retry' });
      assert.deepEqual(getKinds(script.step({ ...failed, retryAfterMs: 1000 })), ['open']);
      assert.deepEqual(script.step({ is: 'opened' }), [{ is: 'hello', token: 't' }]);
      script.step({ is: 'refused', reason, retryAfterMs: 0 });
    }
    assert.equal(script.machine.phase, 'offline');
  });

  it('tries the last token if the renewal is rate-limited, and waits out the limit if that token is rejected', () => {
    const script = new MachineDriver();
    script.live();
    script.step({ is: 'closed', code: 1006, reason: '' });
    script.nowMs = 700_000;
    const limited = { is: 'credential-failed', reason: 'RATE_LIMITED' } as const;
    for (let i = 0; i < 3; i++) {
      assert.deepEqual(getKinds(script.step({ is: 'timer', name: 'retry' })), ['credential']);
      assert.deepEqual(getKinds(script.step({ ...limited, retryAfterMs: 40_000 })), ['open']);
      assert.deepEqual(script.step({ is: 'opened' }), [{ is: 'hello', token: 't' }]);
      const rejected = script.step({ is: 'refused', reason: 'TOKEN_EXPIRED', retryAfterMs: 0 });
      assert.deepEqual([getKinds(rejected), findRetryMs(rejected)], [['close'], 40_000]);
      script.nowMs += 40_000;
    }
  });

  it('asks the user to sign in after the session expires instead of retrying forever', () => {
    const ended = { is: 'credential-failed', reason: 'TOKEN_EXPIRED', retryAfterMs: 0 } as const;
    const returning = new MachineDriver();
    returning.step({ is: 'start' });
    assert.deepEqual(getKinds(returning.step(ended)), ['signed-out']);
    const staying = new MachineDriver();
    staying.live();
    staying.step({ is: 'expiring' });
    assert.deepEqual(getKinds(staying.step(ended)), ['close', 'signed-out']);
  });

  it('retries a refresh immediately if its response is lost, without waiting for the connection to end (S17)', () => {
    const script = new MachineDriver();
    script.live();
    script.step({ is: 'expiring' });
    const lost = {
      is: 'credential-failed',
      reason: 'BACKEND_UNAVAILABLE',
      retryAfterMs: 0,
    } as const;
    const waits: number[] = [];
    for (let i = 0; i < 8; i++) {
      const [timer, ...more] = script.step(lost);
      assert.deepEqual(more, []);
      assert.ok(timer?.is === 'timer' && timer.name === 'credential');
      waits.push(timer.ms);
      assert.deepEqual(script.step({ is: 'timer', name: 'credential' }), [
        { is: 'credential', why: 'expiring' },
      ]);
    }
    assert.ok((waits[0] ?? 0) <= 500);
    assert.ok((waits[7] ?? 0) > 10_000 && (waits[7] ?? 0) <= 30_000);
    assert.deepEqual(
      getKinds(script.step({ is: 'credential', token: 'u', expiresInMs: 600_000 })),
      ['auth'],
    );
    script.step({ is: 'expiring' });
    const [first] = script.step(lost);
    assert.ok(first?.is === 'timer' && first.ms <= 500);
    assert.ok(
      script
        .step({ is: 'signal', signal: 'online' })
        .some((effect) => effect.is === 'timer' && effect.name === 'credential'),
    );
    // The next connection will request credentials itself.
    const closed = script.step({ is: 'closed', code: 1006, reason: '' });
    assert.ok(closed.some((effect) => effect.is === 'clear' && effect.name === 'credential'));
  });

  it('never reconnects on close codes 4500-4999, reports REPLACED, and reconnects on all other codes', () => {
    for (const [code, kind] of [
      [4500, undefined],
      [4502, 'signed-out'],
      [4503, 'signed-out'],
      [4505, 'replaced'],
      [4509, undefined],
      [4777, undefined],
    ] as const) {
      const script = new MachineDriver();
      script.live();
      const effects = script.step({ is: 'closed', code, reason: '' });
      assert.equal(findRetryMs(effects), undefined, String(code));
      assert.equal(script.machine.phase, 'stopped');
      if (kind !== undefined) assert.ok(getKinds(effects).includes(kind));
    }
    for (const code of [1000, 1006, 1011, 4000, 4001, 4002, 4003, 4004, 4007, 4008, 4009, 4400]) {
      const script = new MachineDriver();
      script.live();
      assert.notEqual(
        findRetryMs(script.step({ is: 'closed', code, reason: '' })),
        undefined,
        String(code),
      );
    }
  });

  it('reconnects within the given time on drain (case 31)', () => {
    const script = new MachineDriver();
    script.live();
    script.randomValue = 0.5;
    const effects = script.step({ is: 'drain', reconnectAfterMs: 4_000 });
    assert.deepEqual(effects, [{ is: 'timer', name: 'drain', ms: 2_000 }]);
    assert.deepEqual(getKinds(script.step({ is: 'timer', name: 'drain' })), ['close', 'open']);
  });

  it('clears every timer and closes on stop (S18)', () => {
    const script = new MachineDriver();
    script.live();
    const effects = script.step({ is: 'stop' });
    assert.equal(effects.filter((e) => e.is === 'clear').length, 6);
    assert.deepEqual(getKinds(effects), ['close']);
  });
});

describe('connection', () => {
  it('spreads 200 clients after a 60 s outage so that no second has more than 10% of the attempts (web case 15)', () => {
    const attempts = new Map<number, number>();
    let total = 0;
    for (let n = 0; n < 200; n++) {
      const script = new MachineDriver();
      let seed = n + 1;
      const random = (): number => {
        seed = (seed * 1_103_515_245 + 12_345) % 2_147_483_648;
        return seed / 2_147_483_648;
      };
      for (let i = 0; i < 5; i++) random();
      script.live();
      script.randomValue = random();
      let ms = findRetryMs(script.step({ is: 'closed', code: 1006, reason: '' })) ?? 0;
      while (script.nowMs + ms < 60_000) {
        script.nowMs += ms;
        script.randomValue = random();
        script.step({ is: 'timer', name: 'retry' });
        const second = Math.floor(script.nowMs / 1000);
        attempts.set(second, (attempts.get(second) ?? 0) + 1);
        total += 1;
        ms = findRetryMs(script.step({ is: 'closed', code: 1006, reason: '' })) ?? 0;
      }
      script.nowMs += ms;
      const second = Math.floor(script.nowMs / 1000);
      attempts.set(second, (attempts.get(second) ?? 0) + 1);
      total += 1;
    }
    // Skip the first second, when all clients notice the outage at once.
    const later = [...attempts].filter(([second]) => second >= 2).map(([, count]) => count);
    assert.ok(Math.max(...later) <= total * 0.1, `${Math.max(...later)} of ${total}`);
  });

  it('renews an expiring token once on the open connection without signing anyone out (web case 10)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const before = fixture.server.attempts;
    for (let i = 0; i < 5; i++) {
      fixture.server.pushToUser(ANA, { auth: { expiresInMs: 60_000 } });
      await fixture.advance(1_000);
    }
    const [connection] = fixture.server.getConnections(ANA);
    assert.equal(connection?.heard.filter((frame) => frame.auth !== undefined).length, 5);
    assert.equal(fixture.server.attempts, before);
    assert.equal(ana.client.connection.get().phase, 'live');
  });

  it('signs out with the reason when the session is revoked, and keeps the draft and outbox for the same user (web case 11, case 32)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const out: string[] = [];
    ana.client.on('signedOut', ({ reason }) => out.push(reason));
    fixture.server.onRequest = (frame) =>
      frame.send === undefined
        ? undefined
        : { error: { reason: 'OVERLOADED', retryAfterMs: 9_000 } };
    ana.client.direct(BO).send(textContent('queued'));
    ana.client.direct(BO).draft.set({ text: 'half a thou' });
    await fixture.advance(500);
    for (const connection of fixture.server.getConnections(ANA))
      connection.disconnect(4502, 'SESSION_REVOKED');
    await fixture.advance(500);
    assert.deepEqual(out, ['SESSION_REVOKED']);
    assert.equal(ana.client.connection.get().phase, 'stopped');
    assert.equal(ana.client.connection.get().reason, 'SESSION_REVOKED');
    await ana.client.signOut(false);
    fixture.server.onRequest = () => undefined;
    const again = await fixture.startDevice(ANA, { store: ana.store });
    assert.equal(again.client.direct(BO).draft.get().text, 'half a thou');
    assert.equal(fixture.server.direct(ANA, BO).head, 1);
    assert.equal(again.client.conversations({ filter: 'all' }).get().rows[0]?.draft, 'half a thou');
  });

  it('never lets another account’s credential touch this account’s data', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    ana.client.direct(BO).draft.set({ text: 'private' });
    await fixture.advance(500);
    await ana.client.stop();
    const bo = fixture.createDevice(BO, { store: ana.store });
    await bo.client.start();
    await fixture.advance(500);
    assert.equal(bo.client.connection.get().reason, 'SENDER_MISMATCH');
    assert.equal(fixture.server.getConnections(BO).length, 0);
  });

  it('leaves no timer, listener or socket after stop (S18)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    chat.timeline();
    chat.draft.set({ text: 'typing' });
    chat.send(textContent('x'));
    ana.client.conversations({ filter: 'all' });
    await ana.client.stop();
    assert.equal(ana.host.timerCount, 0);
    assert.equal(ana.host.listenerCount, 0);
    assert.equal(fixture.server.getConnections(ANA).length, 0);
    assert.equal(ana.client.connection.get().phase, 'stopped');
  });

  it('leaves no timer when stopped while offline and backing off (S18)', async () => {
    const fixture = new ClientFixture();
    fixture.server.isUp = false;
    const ana = await fixture.startDevice(ANA);
    ana.client.direct(BO).send(textContent('x'));
    await fixture.advance(20_000);
    await ana.client.stop();
    assert.equal(ana.host.timerCount, 0);
    const attempts = fixture.server.attempts;
    await fixture.advance(60_000);
    assert.equal(fixture.server.attempts, attempts);
  });

  it('never runs if it is stopped during startup (S18)', async () => {
    const fixture = new ClientFixture();
    const seeded = await fixture.startDevice(ANA);
    await seeded.client.stop();
    const before = fixture.server.attempts;
    for (const store of [undefined, seeded.store]) {
      const phone = fixture.createDevice(ANA, store === undefined ? {} : { store });
      const starting = phone.client.start();
      await phone.client.stop();
      await starting;
      await fixture.advance(5_000);
      assert.equal(phone.host.timerCount, 0);
      assert.equal(phone.client.connection.get().phase, 'stopped');
    }
    assert.equal(fixture.server.attempts, before);
  });

  it('resumes where it left off when restarted after a stop', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    ana.client.direct(BO).send(textContent('one'));
    await fixture.advance(300);
    await ana.client.stop();
    await ana.client.start();
    await fixture.advance(1_000);
    assert.equal(ana.client.connection.get().phase, 'live');
    ana.client.direct(BO).send(textContent('two'));
    await fixture.advance(300);
    assert.equal(fixture.server.direct(ANA, BO).head, 2);
  });
});
