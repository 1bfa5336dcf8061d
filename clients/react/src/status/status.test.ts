import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import { Announcer } from '@parley/sdk/internal';
import {
  type NetworkState,
  type StatusInputs,
  getStatusAdvice,
  computeStatus,
  statusText,
} from './status.ts';
import { ENGLISH } from '../../../i18n/testing.ts';
import { setLanguage, strings } from '../i18n/strings.ts';

const LIVE = {
  phase: 'live' as const,
  slow: false,
  readOnly: false,
  saved: true,
  passive: false,
};

const OPEN: NetworkState = { isBlocked: false };
const createInputs = (waiting: number, isLate: boolean, line = OPEN): StatusInputs => ({
  waiting,
  isLate,
  line,
});

describe('status', () => {
  before(() => setLanguage('en', undefined, ENGLISH));

  it('shows nothing for a short disconnect', () => {
    assert.equal(computeStatus({ ...LIVE, phase: 'offline' }, createInputs(2, false)), undefined);
    assert.equal(
      computeStatus({ ...LIVE, phase: 'catching-up' }, createInputs(0, false)),
      undefined,
    );
    assert.equal(computeStatus(LIVE, createInputs(0, true)), undefined);
  });

  it('reports unavailable conversations', () => {
    const status = computeStatus({ ...LIVE, unavailable: { all: true } }, createInputs(0, false));
    assert.equal(status && statusText(status), 'Some chats are temporarily unavailable. Retrying…');
  });

  it('shows the number of waiting messages while offline', () => {
    const status = computeStatus({ ...LIVE, phase: 'offline' }, createInputs(2, true));
    assert.deepEqual(status, { is: 'offline', waiting: 2 });
    assert.equal(
      status && statusText(status),
      'Offline. 2 messages will be sent when you reconnect.',
    );
    assert.equal(statusText({ is: 'offline', waiting: 0 }), 'Offline');
  });

  it('explains the cause and the fix instead of staying "Offline" behind a proxy that drops WebSockets', () => {
    const offline = { ...LIVE, phase: 'offline' } as const;
    const blocked = { isBlocked: true, suggestedFix: 'pass on Upgrade' };
    assert.equal(computeStatus(offline, createInputs(0, false, blocked)), undefined);
    assert.equal(computeStatus(LIVE, createInputs(0, true, blocked)), undefined);
    const getText = (line: NetworkState): string => {
      const status = computeStatus(offline, createInputs(2, true, line));
      return status === undefined ? '' : `${statusText(status)} ${getStatusAdvice(status)}`;
    };
    assert.match(getText(blocked), /is blocked. For your admin: pass on Upgrade\.$/);
    assert.match(getText({ isBlocked: true }), /A proxy or firewall may be blocking WebSockets\.$/);
  });

  it("reports a server that rejects this page's origin", () => {
    const refused = { ...LIVE, phase: 'stopped', reason: 'ORIGIN_DENIED' } as const;
    const status = computeStatus(refused, createInputs(0, true));
    assert.match((status && statusText(status)) ?? '', /^Not connected\. .*PARLEY_PUBLIC_URL/);
  });

  it('reports another active tab and broken storage immediately', () => {
    const passive = { ...LIVE, phase: 'stopped', readOnly: true, passive: true } as const;
    assert.equal(computeStatus(passive, createInputs(0, false))?.is, 'passive');
    assert.equal(computeStatus({ ...LIVE, saved: false }, createInputs(0, false))?.is, 'not-saved');
    assert.equal(
      computeStatus({ ...LIVE, readOnly: true }, createInputs(0, false))?.is,
      'read-only',
    );
  });
});

describe('announcements', () => {
  it('announce the first message immediately and batch the following ones', () => {
    const texts: string[] = [];
    const announcer = new Announcer((text) => texts.push(text), strings.arrived);
    for (const text of ['a', 'b', 'c']) announcer.enqueue(text);
    announcer.stop();
    assert.deepEqual(texts, ['a']);
  });
});
