import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getHttpUrl, getWebSocketUrl, type EdgeAddress } from './web-socket-url.ts';

const EDGE: EdgeAddress = {
  host: '127.0.0.1',
  httpPort: 8080,
  wsPort: 8081,
  tlsCertFile: '',
  publicUrl: '',
  webSocketUrl: '',
};

describe('the WebSocket URL in /v1/meta', () => {
  it('uses the host that the client used, and the fast port if there is one', () => {
    assert.equal(getWebSocketUrl('chat.example:8080', EDGE), 'ws://chat.example:8081/v1/ws');
    assert.equal(getWebSocketUrl('[::1]:8080', EDGE), 'ws://[::1]:8081/v1/ws');
    const alone = { ...EDGE, wsPort: 0 };
    assert.equal(getWebSocketUrl('chat.example:8080', alone), 'ws://chat.example:8080/v1/ws');
  });
  it('uses TLS on both ports if there is a certificate', () => {
    const edge = { ...EDGE, wsPort: 0, tlsCertFile: '/etc/parley/cert.pem' };
    assert.equal(getHttpUrl('chat.example', edge), 'https://chat.example');
    assert.equal(getWebSocketUrl('chat.example', edge), 'wss://chat.example/v1/ws');
  });
  it('falls back to the listen address for an invalid Host header', () => {
    for (const host of ['', '[', 'a b', 'a:b:c', '%', ':80'])
      assert.equal(getWebSocketUrl(host, EDGE), 'ws://127.0.0.1:8081/v1/ws', host);
  });
  it('prefers the configured URL', () => {
    const publicUrl = 'https://chat.example/';
    assert.equal(getWebSocketUrl('x', { ...EDGE, publicUrl }), 'wss://chat.example/v1/ws');
    const webSocketUrl = 'wss://fast.example/v1/ws';
    assert.equal(getWebSocketUrl('x', { ...EDGE, publicUrl, webSocketUrl }), webSocketUrl);
  });
  it('puts brackets around an IPv6 address, with or without a Host header', () => {
    for (const host of ['::', '::1', 'fe80::1']) {
      const edge = { ...EDGE, host };
      assert.equal(getHttpUrl('', edge), `http://[${host}]:8080`);
      assert.equal(getWebSocketUrl('', edge), `ws://[${host}]:8081/v1/ws`);
    }
    assert.equal(getHttpUrl('[::1]:8080', EDGE), 'http://[::1]:8080');
    assert.equal(getHttpUrl('x', { ...EDGE, publicUrl: 'https://a.example' }), 'https://a.example');
  });
});
