import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isSearchUrl, parseSearchUrl } from './search-url.ts';

describe('the search URL', () => {
  it('has credentials, a prefix and options, all of which are optional', () => {
    assert.deepEqual(
      parseSearchUrl('https://ana:s%40c@search.example:9200/chat?shards=8&replicas=2&ca=/ca.pem'),
      {
        origin: 'https://search.example:9200',
        prefix: 'chat',
        authorization: `Basic ${btoa('ana:s@c')}`,
        caFile: '/ca.pem',
        shards: 8,
        replicas: 2,
      },
    );
    assert.deepEqual(parseSearchUrl('http://search.example'), {
      origin: 'http://search.example',
      prefix: 'parley',
      authorization: '',
      caFile: '',
      shards: 4,
      replicas: 1,
    });
  });

  it('takes an API key as Kibana shows it, or percent-encoded', () => {
    for (const key of ['a+b/c==', 'a%2Bb%2Fc%3D%3D'])
      assert.equal(parseSearchUrl(`https://host?api_key=${key}`).authorization, 'ApiKey a+b/c==');
  });

  it('rejects prefixes that could name other indexes, and options that would be ignored', () => {
    const endings = [
      '*',
      'a,b',
      '_all',
      'a/b',
      'Chat',
      '?shards=0',
      '?shards=1025',
      '?shard=2',
      '?replicas=',
      '?replicas=10',
      '?ca=/ca.pem',
      '#a',
      '?api_key=',
      '?api_key=id:secret',
      '?api_key=a%0D%0Ab',
    ];
    const urls = [
      'host:9200',
      'https://ana:secret@host?api_key=YTpi',
      'https://a:%@host',
      ...endings.map((ending) => `http://host/${ending}`),
    ];
    assert.deepEqual(urls.filter(isSearchUrl), []);
  });
});
