/**
 * A proxy that gives other threads access to the media service. They may call it before the service has started or
 * while its database is unavailable.
 */
import { ParleyError } from '../../core/errors.ts';
import { Media, type MediaService, type MediaReader } from './media.ts';

export function createMediaProxy(
  current: () => MediaService | undefined,
): MediaService & MediaReader {
  const called =
    (name: string) =>
    async (...args: unknown[]): Promise<unknown> => {
      const media = current();
      if (media === undefined)
        throw new ParleyError(
          'BACKEND_UNAVAILABLE',
          'file lookups are temporarily unavailable',
          {},
          { retryAfterMs: 1000 },
        );
      // serveCalls has already checked that the method exists.
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion
      return Reflect.apply(Reflect.get(media, name) as () => unknown, media, args);
    };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return new Proxy({} as MediaService & MediaReader, {
    has: (_, name) => name in Media.prototype,
    get: (_, name) => (typeof name === 'symbol' || name === 'then' ? undefined : called(name)),
  });
}
