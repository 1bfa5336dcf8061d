import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import type { SessionId } from '../../../core/ids.ts';
import { newSessionId, newUserId, parseSessionId, parseUserId } from './new-ids.ts';
import { LoginThrottle } from './passwords/login-throttle.ts';
import { RefreshTokens } from './sessions/refresh-tokens.ts';
import { checkName, checkStatusText, checkUrl, foldName } from './text-rules.ts';

function catchReason(run: () => unknown): string {
  try {
    run();
  } catch (thrown) {
    if (thrown instanceof ParleyError) return thrown.reason;
  }
  return 'none';
}

describe('account text fields', () => {
  it('names are stored as typed, including joiners, right-to-left text, combining marks and spaces', () => {
    for (const text of ['👨‍👩‍👧', 'שלום', 'e\u0301', ' a  b ', 'a\u007f', 'x'.repeat(100)])
      for (const check of [checkName, checkStatusText]) assert.equal(check(text, 'name'), text);
    for (const text of ['a\0', '\u001b[0m', '\udc00', 'x'.repeat(101), 5])
      for (const check of [checkName, checkStatusText])
        assert.equal(
          catchReason(() => check(text, 'name')),
          'BAD_TEXT',
        );
  });

  it('a multi-line name becomes one line, and a status text keeps its lines with any line ending', () => {
    assert.equal(checkName('Ana\r\nRuiz\r\n', 'name'), 'Ana Ruiz');
    assert.equal(checkName(`${'x'.repeat(100)}\r\n`, 'name').length, 100);
    assert.equal(checkStatusText('on\r\nholiday\vtoday', 'text'), 'on\nholiday\ntoday');
  });

  it('an invisible name or status text counts as empty', () => {
    for (const text of [
      ' ',
      '\n',
      '\u200b',
      '\u3164',
      '\u2800',
      '\u00ad',
      '\u2060',
      '\u202e',
      '\ufeff',
    ])
      for (const check of [checkName, checkStatusText]) assert.equal(check(text, 'name'), '');
  });

  it('an image URL points to the web or to this server, never to a script', () => {
    for (const url of ['', 'https://a.example/x.png', 'http://localhost:1/x', '/media/1'])
      assert.equal(checkUrl(url, 'pictureUrl'), url);
    for (const url of [
      'javascript:alert(1)',
      '//evil.example',
      'data:x',
      'https://',
      'https://a b',
      7,
    ])
      assert.equal(
        catchReason(() => checkUrl(url, 'pictureUrl')),
        'BAD_FIELD',
      );
  });

  it('folding ignores case, accents and width', () => {
    for (const text of ['Ångström', 'ANGSTROM', 'Ａngstrom', ' ångström '])
      assert.equal(foldName(text), 'angstrom');
  });

  it('an id of another kind is invalid', () => {
    const user = newUserId(1);
    assert.equal(parseUserId(user, 'userId'), user);
    assert.equal(
      catchReason(() => parseSessionId(user, 'sessionId')),
      'BAD_ID',
    );
    assert.equal(
      catchReason(() => parseUserId(undefined, 'userId')),
      'BAD_ID',
    );
  });
});

describe('refresh token format', () => {
  it('matches the golden bytes for session, number and MAC under a fixed key', () => {
    const tokens = new RefreshTokens(new Map([[1, new Uint8Array(32).fill(9)]]));
    const session = 'ses_01m7xxxxxxe00000000000000g' as SessionId;
    const text = tokens.create(session, 7);
    assert.equal(
      text,
      'prt_AaH73ve9cAAAAAAAAAAAEAAAAAc2cDDdde4rJmw4QTsBg8NT5alj-iNJu880Hmp7MrBEUw',
    );
    assert.deepEqual(tokens.parse(text), { sessionId: session, count: 7, keyGeneration: 1 });
    const other = new RefreshTokens(new Map([[1, new Uint8Array(32).fill(8)]]));
    assert.equal(
      catchReason(() => other.parse(text)),
      'TOKEN_INVALID',
    );
  });

  it('detects every flipped bit', () => {
    const tokens = new RefreshTokens(new Map([[1, new Uint8Array(32)]]));
    const bytes = Buffer.from(tokens.create(newSessionId(1), 1).slice(4), 'base64url');
    for (let i = 0; i < bytes.length; i++) {
      const damaged = Buffer.from(bytes);
      damaged[i] = (damaged[i] ?? 0) ^ 4;
      const text = `prt_${damaged.toString('base64url')}`;
      assert.equal(
        catchReason(() => tokens.parse(text)),
        'TOKEN_INVALID',
      );
    }
  });
});

describe('the limit on failed sign-ins', () => {
  it('evicts the oldest counts instead of growing, and a success clears its own count', () => {
    let nowMs = 0;
    const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
    const throttle = new LoginThrottle(clock, { loginFailuresMax: 1, loginWindowMs: 10 });
    const user = (i: number): { unknownUsername: string } => ({ unknownUsername: String(i) });
    const origin = { address: '203.0.113.7' };
    for (let i = 0; i <= 50_000; i++) throttle.recordFailure(user(i), origin);
    assert.equal(
      catchReason(() => throttle.check(user(0), origin)),
      'none',
    );
    assert.equal(
      catchReason(() => throttle.check(user(50_000), origin)),
      'RATE_LIMITED',
    );
    throttle.recordSuccess(user(50_000), origin);
    assert.equal(
      catchReason(() => throttle.check(user(50_000), origin)),
      'none',
    );
    assert.equal(
      catchReason(() => throttle.check(user(49_999), origin)),
      'RATE_LIMITED',
    );
    nowMs = 10;
    assert.equal(
      catchReason(() => throttle.check(user(49_999), origin)),
      'none',
    );
  });
});
