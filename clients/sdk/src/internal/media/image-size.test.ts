import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { computeThumbnailSize, computeUploadSize, computeVisibleSize } from './image-size.ts';

describe('the size at which an image is sent', () => {
  const sent = (width: number, height: number): number[] => {
    const size = computeUploadSize({ width, height });
    return size === undefined ? [] : [size.width, size.height];
  };

  it('is at most 2048 pixels for a photo', () => {
    assert.deepEqual(sent(4032, 3024), [2048, 1536]);
    assert.deepEqual(sent(800, 600), [800, 600]);
  });

  it('keeps tall and wide screenshots legible', () => {
    assert.deepEqual(sent(1080, 12_000), [1080, 12_000]);
    assert.deepEqual(sent(2560, 16_000), [1280, 8000]);
    assert.deepEqual(sent(7680, 1080), [7680, 1080]);
  });

  it('is the original if the browser could not encode the result', () => {
    assert.deepEqual(sent(900, 17_000), []);
    assert.deepEqual(sent(1280, 14_000), []);
  });
});

describe('the size of a thumbnail', () => {
  const small = (width: number, height: number): number[] => {
    const size = computeThumbnailSize(computeVisibleSize({ width, height }), 1);
    return [size.width, size.height];
  };

  it('fills a tile on a phone, and does not enlarge the image', () => {
    assert.deepEqual(small(4032, 3024), [640, 480]);
    assert.deepEqual(small(300, 200), [300, 200]);
  });

  it('covers only the part of a long image that a bubble shows', () => {
    assert.deepEqual(small(1080, 12_000), [384, 960]);
    assert.deepEqual(small(7680, 1080), [960, 320]);
  });
});
