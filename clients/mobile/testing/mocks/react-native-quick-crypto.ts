/** The package implements WebCrypto on OpenSSL, as Node does. Its `subtle` lacks nothing that the SDK calls. */
import { webcrypto } from 'node:crypto';
import { deviceState } from '../device.ts';

/** A faulty build returns wrong signatures. */
export const nativeCrypto = deviceState('quick-crypto', () => ({ isFaulty: false }));

export const subtle = new Proxy(webcrypto.subtle, {
  get(target, name) {
    if (name === 'sign' && nativeCrypto().isFaulty) return async () => new ArrayBuffer(64);
    const member: unknown = Reflect.get(target, name);
    return typeof member === 'function' ? (member.bind(target) as unknown) : member;
  },
});
