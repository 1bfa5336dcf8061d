import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ParleyError } from '../../core/errors.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Admission } from '../../api/admission/admission.ts';
import type { HttpExchange, HttpService } from '../../gateways/http/exchange.ts';
import { errorResponse } from '../../gateways/http/http-error.ts';
import { DirectoryStore, FILES_PATH } from '../../services/media/adapters/directory-store.ts';
import { SignedLinks } from '../../services/media/signed-links.ts';
import { EXPORT_PATH } from '../../services/import-export/export/export-calls.ts';
import { createBackendAdmission } from '../../gateways/testing/test-admission.ts';
import { ExportPages } from './export-pages.ts';
import { FilePages } from './file-pages.ts';

const KEY = new Uint8Array(32);
const unused = (): never => assert.fail('not used');

describe('invalid signed links', () => {
  const clock = new VirtualTime();
  const links = new SignedLinks(KEY);
  const files = new DirectoryStore({ directory: 'unused', secret: KEY, links });
  const openExport = async (query: string): Promise<string> => {
    links.verify('GET', EXPORT_PATH, new URLSearchParams(query), clock.nowMs());
    return 'id';
  };
  const kinds = [
    {
      ...{ path: `${FILES_PATH}/key`, valid: 304, invalid: 403 },
      pages: (admission: Admission) => new FilePages({ files, links, admission, clock }),
    },
    {
      ...{ path: EXPORT_PATH, valid: 200, invalid: 401 },
      pages: (admission: Admission) =>
        new ExportPages(admission, {
          openExport,
          createExportLink: unused,
          readExportChunk: unused,
          closeExport: unused,
        }),
    },
  ];

  for (const { path, valid, invalid, pages } of kinds)
    it(`to ${path} count against the client address, while valid links keep working`, async () => {
      const service = pages(createBackendAdmission({}, 2));
      const link = (lifeMs: number): string =>
        links.sign({ method: 'GET', path, expiresMs: clock.nowMs() + lifeMs, query: {} });
      const [expired, forged] = [link(-1), `${link(1000)}&more=1`];
      const statuses: number[] = [];
      for (const url of [expired, expired, expired, forged, forged, forged, link(1000), expired])
        statuses.push(await fetchStatus(service, url, '203.0.113.7'));
      assert.deepEqual(statuses, [...Array<number>(5).fill(invalid), 429, valid, invalid]);
      assert.equal(await fetchStatus(service, forged, '203.0.113.8'), invalid);
    });
});

async function fetchStatus(service: HttpService, url: string, address: string): Promise<number> {
  const [path, query] = url.split('?');
  const headers = { 'if-none-match': '"key"' };
  const request = {
    onFinished: () => undefined,
    method: 'GET',
    path,
    query: new URLSearchParams(query),
    headers,
  };
  try {
    const exchange = { verb: 'GET', request, address } as unknown as HttpExchange;
    return (await service.handle(exchange)).status;
  } catch (error) {
    return errorResponse(error as ParleyError, '').status;
  }
}
