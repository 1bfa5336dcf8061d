import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isKafkaUrl, parseKafkaUrl } from './kafka-url.ts';

describe('a Kafka URL', () => {
  it('requires only brokers and has defaults for everything else', () => {
    assert.deepEqual(parseKafkaUrl('kafka://one.example,two.example:9093'), {
      brokers: ['one.example:9092', 'two.example:9093'],
      isTls: false,
      caFile: '',
      sasl: undefined,
      prefix: 'parley',
    });
  });

  it('can specify a password, a CA and a topic prefix', () => {
    const url = 'kafkas://parley:a%40b@k.example/chat?sasl=scram-sha-512&ca=/etc/ca.pem';
    assert.deepEqual(parseKafkaUrl(url), {
      brokers: ['k.example:9092'],
      isTls: true,
      caFile: '/etc/ca.pem',
      sasl: { mechanism: 'SCRAM-SHA-512', username: 'parley', password: 'a@b' },
      prefix: 'chat',
    });
  });

  it('can turn on the export of action events', () => {
    assert.equal(parseKafkaUrl('kafka://one?actions=on').withActions, true);
    assert.throws(() => parseKafkaUrl('kafka://one?actions=yes'), /invalid Kafka URL/);
  });

  it('is rejected if it contains anything else', () => {
    for (const url of [
      'http://k.example',
      'kafka://',
      'kafka://a.example,',
      'kafka://k.example/a/b',
      'kafka://k.example?sasl=md5',
      'kafka://k.example?acks=1',
      'kafka://a:%@k.example',
    ])
      assert.equal(isKafkaUrl(url), false, url);
  });
});
