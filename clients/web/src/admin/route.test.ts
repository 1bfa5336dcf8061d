import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isConsoleHash, buildLink, parseRoute } from './route.ts';

describe('console URLs', () => {
  it('resolve to their location, whatever characters they contain', () => {
    const link = buildLink('people', 'usr_1', { search: 'Ána & Bo?', after: '' });
    assert.deepEqual(parseRoute(link), {
      page: 'people',
      id: 'usr_1',
      query: { search: 'Ána & Bo?' },
    });
    assert.equal(parseRoute(buildLink('messages', 'cnv_1/12')).id, 'cnv_1/12');
  });

  it('fall back to the page list for an unknown page, and keep a truncated value as is', () => {
    assert.deepEqual(parseRoute('#/admin'), { page: undefined, id: '', query: {} });
    assert.equal(parseRoute('#/admin/nonsense').page, undefined);
    assert.equal(parseRoute('#/admin/people/%E4%').id, '%E4%');
  });

  it('do not include the chat’s URLs', () => {
    assert.ok(
      isConsoleHash('#/admin') && isConsoleHash('#/admin/people') && isConsoleHash('#/admin?x=1'),
    );
    assert.ok(
      !isConsoleHash('#/administrators') && !isConsoleHash('#/c/cnv_1') && !isConsoleHash(''),
    );
  });
});
