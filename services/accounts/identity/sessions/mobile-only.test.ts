import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isMobileOnly } from './mobile-only.ts';
import { newDeviceId } from '../new-ids.ts';

const NOW_MS = Date.UTC(2027, 0, 1);
const use = (platform: string, daysAgo: number) => ({
  deviceId: newDeviceId(NOW_MS),
  platform,
  lastSeenTimeMs: NOW_MS - daysAgo * 24 * 3_600_000,
});

describe('isMobileOnly', () => {
  it('requires a session in the app', () => {
    assert.equal(isMobileOnly([], [], NOW_MS), false);
    assert.equal(isMobileOnly([use('web', 8)], [], NOW_MS), false);
    assert.equal(isMobileOnly([use('ios', 30), use('android', 0)], [], NOW_MS), true);
  });

  it('ignores a browser after a week without use, unless it receives pushes', () => {
    const [app, unused] = [use('ios', 0), use('web', 8)];
    const push = {
      provider: 'webpush',
      token: '{}',
      preview: 'full',
      sessionId: undefined,
    } as const;
    assert.equal(isMobileOnly([app, use('web', 6)], [], NOW_MS), false);
    assert.equal(isMobileOnly([app, unused], [{ ...app, push }], NOW_MS), true);
    assert.equal(isMobileOnly([app, unused], [{ ...unused, push }], NOW_MS), false);
  });
});
