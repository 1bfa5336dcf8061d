import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getDeviceName } from './device-name.ts';

describe('the name of a device', () => {
  it('consists of its browser and operating system', () => {
    const chrome =
      'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/150.0.0.0 Safari/537.36';
    assert.deepEqual(getDeviceName(chrome), { name: 'Chrome, Linux', platform: 'web' });
    assert.equal(getDeviceName(`${chrome} Edg/150`).name, 'Edge, Linux');
    const iphone =
      'Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605 Version/18 Mobile Safari/604';
    assert.equal(getDeviceName(iphone).name, 'Safari, iOS');
    assert.equal(getDeviceName('curl/8').name, 'Browser');
  });
});
