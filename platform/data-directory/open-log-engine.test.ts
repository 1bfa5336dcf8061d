import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { isLogUrl, openLogEngine, toDisplayUrl } from './open-log-engine.ts';

describe('a log engine URL', () => {
  it('is displayed without the user, password and options', () => {
    const shown = {
      'postgres://ana:hunter2@one:5432,two/chat?sslmode=require&schema=logs':
        'postgres://one:5432,two/chat',
      'postgresql://ana:hun@ter2@[::1]:5432,[::2]/chat': 'postgresql://[::1]:5432,[::2]/chat',
      'postgres:///chat?host=/run/postgresql&password=hun@ter2': 'postgres:///chat',
      'kafkas://ana:hunter2@one,two:9093/chat?sasl=plain': 'kafkas://one,two:9093/chat',
    };
    assert.deepEqual(Object.keys(shown).map(toDisplayUrl), Object.values(shown));
  });

  it('is rejected with the valid formats, and without its password, if it cannot be parsed', async () => {
    const unreadable = [
      'mysql://ana:hunter2@one/chat',
      'postgres://ana:hunter2/x@one/chat',
      'postgres://ana:hunter2?x@one/chat',
      'postgres://ana:12?hunter2@one/chat',
      'postgres://ana:hunter2#x@one/chat',
      'postgres://ana:hunter2%@one/chat',
      'postgres://ana:hunter2@one,/chat',
      'postgres://ana:hunter2@one:99999/chat',
      'postgres://ana:hunter2@/chat',
      'postgres://ana:hunter2@one/chat?schema=a;b',
      'kafka://ana:hunter2%@one',
      'kafka://ana:hunter2@one?acks=1',
    ];
    for (const url of unreadable) {
      assert.equal(isLogUrl(url), false, url);
      const thrown: unknown = await openLogEngine(url).catch((error: unknown) => error);
      assert.ok(thrown instanceof ParleyError && thrown.reason === 'BAD_FIELD', url);
      assert.match(thrown.message, /must be postgres:/);
      assert.doesNotMatch(inspect(thrown) + toDisplayUrl(url), /hunter2/);
    }
  });

  it('is rejected if a file that it references is missing', async function () {
    // Loading the drivers' libraries takes time.
    this.timeout(60_000);
    for (const url of ['postgres://one/chat?sslrootcert=/no/ca.pem', 'kafkas://one?ca=/no/ca.pem'])
      await assert.rejects(openLogEngine(url), {
        reason: 'BAD_FIELD',
        message: /\/no\/ca.pem, .* in the log engine URL.* \(ENOENT\)$/,
      });
  });
});
