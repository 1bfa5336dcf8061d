import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isSlackFileUrl } from './slack-hosts.ts';

describe('the hosts that receive the Slack token', () => {
  it('are only Slack’s file hosts, over HTTPS', () => {
    const file = 'https://files.slack.com/files-pri/T1-F1/a.png';
    assert.ok(isSlackFileUrl(file, ''));
    assert.ok(!isSlackFileUrl(file, 'http://127.0.0.1:1'));
    for (const url of [
      'http://files.slack.com/a',
      'https://files.slack.com:8443/a',
      'https://files.slack.com.example.org/a',
      'https://files.slack.com@example.org/a',
      'https://slack.com/api/conversations.history',
      'https://avatars.slack-edge.com/a.png',
      'not a URL',
    ])
      assert.ok(!isSlackFileUrl(url, ''), url);
  });
});
