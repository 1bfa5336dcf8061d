/** Rejects with DEADLINE if the work takes too long. The work itself continues. */
import { ParleyError } from '../../core/errors.ts';

export function withDeadline<T>(work: Promise<T>, ms: number): Promise<T> {
  return new Promise((done, fail) => {
    const expire = (): void =>
      fail(new ParleyError('DEADLINE', `no response within ${ms / 1000} s`));
    const timer = setTimeout(expire, ms).unref();
    void work.then(done, fail).finally(() => clearTimeout(timer));
  });
}
