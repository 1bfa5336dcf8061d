/** Tests what an attacker can do with only an account's password. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { Secret, TOTP } from 'otpauth';
import { toParleyError } from '../../../../core/errors.ts';
import { VirtualTime } from '../../../../core/testing/virtual-time.ts';
import { buildAccountRow } from '../users/accounts.ts';
import type { PgFactors, FactorRow } from './pg-factors.ts';
import { LoginThrottle } from '../passwords/login-throttle.ts';
import type { Passkeys } from './passkeys.ts';
import { TwoFactorService } from './two-factor.ts';
import type { FactorStep, Step, Steps } from './steps.ts';

const FAILURES_MAX = 5;

describe('2FA against an attacker who knows the password', () => {
  const account = buildAccountRow({ username: 'ann', displayName: '', passwordHash: 'hash' }, 1);
  let time: VirtualTime;
  let rows: FactorRow[];
  let begun: Step[];
  let factors: TwoFactorService;

  beforeEach(() => {
    time = new VirtualTime();
    rows = [];
    begun = [];
    const store: Partial<PgFactors> = {
      listFactors: () => Promise.resolve([...rows]),
      insertFactor: (row) => Promise.resolve(rows.push(row) > 0),
      useFactor: () => Promise.resolve(true),
      countRecoveryCodes: () => Promise.resolve(0),
      setRecoveryCodes: () => Promise.resolve(),
    };
    const steps: Partial<Steps> = {
      begin: (step) => Promise.resolve(`ticket ${begun.push(step)}`),
    };
    factors = new TwoFactorService({
      store: store as PgFactors,
      steps: steps as Steps,
      passkeys: {} as Passkeys,
      throttle: new LoginThrottle(time, {
        loginFailuresMax: FAILURES_MAX,
        loginWindowMs: 60_000,
      }),
      clock: time,
      host: 'Parley',
      rules: { secondFactor: 'required' },
    });
  });

  async function step(): Promise<FactorStep> {
    await assert.rejects(factors.enforce(account), { reason: 'SECOND_FACTOR_REQUIRED' });
    const last = begun.at(-1);
    return last?.is === 'factor' ? last : assert.fail('no step');
  }

  const generateCode = (secret: string): string =>
    new TOTP({ secret: Secret.fromBase32(secret) }).generate({ timestamp: time.nowMs() });

  const prove = (given: FactorStep, code: string): Promise<string> =>
    factors.verify(given, account, { code, passkey: '' }).then(
      () => 'in',
      (error: unknown) => toParleyError(error).reason,
    );

  it('does not add a factor from a setup that began before the owner had one', async () => {
    const [strangers, owners] = [await step(), await step()];
    assert.equal(await prove(owners, generateCode(owners.setup)), 'in');
    assert.equal(await prove(strangers, generateCode(strangers.setup)), 'STEP_EXPIRED');
    assert.equal(rows.length, 1);
  });

  it('counts concurrent guesses together', async () => {
    const first = await step();
    assert.equal(await prove(first, generateCode(first.setup)), 'in');
    const next = await step();
    const right = generateCode(first.setup);
    const wrong = right === '000000' ? '111111' : '000000';
    const guesses = [...Array.from({ length: FAILURES_MAX }, () => wrong), right];
    const answers = await Promise.all(guesses.map((code) => prove(next, code)));
    assert.equal(answers.at(-1), 'RATE_LIMITED');
  });
});
