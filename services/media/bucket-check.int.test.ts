import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, it } from 'mocha';
import { checkBucket } from './bucket-check.ts';

describe('the bucket check', () => {
  // https://github.com/gobackup/gobackup/issues/268, https://github.com/treeverse/lakeFS/issues/3613
  for (const code of ['PathStyleDomainForbidden', 'SecondLevelDomainForbidden'])
    it(`explains ${code}`, async () => {
      const store = createServer((_, response) =>
        response.writeHead(403).end(`<Error><Code>${code}</Code><Message>No</Message></Error>`),
      ).listen(0, '127.0.0.1');
      await once(store, 'listening');
      const { port } = store.address() as AddressInfo;
      const found = await checkBucket(`http://key:secret@127.0.0.1:${port}/media`, '');
      store.closeAllConnections();
      store.close();
      assert.match(found?.fix ?? '', /path-style/);
    });
});
