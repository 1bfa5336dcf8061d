import { afterEach, beforeEach } from 'mocha';
import { imitateHermes, NodePhone } from './node-phone.ts';

/** Call this inside `describe`. Each test runs with the globals of Hermes, and its phones are removed afterward. */
export function usePhones(): () => NodePhone {
  const phones: NodePhone[] = [];
  let restore: () => void;
  beforeEach(() => void (restore = imitateHermes()));
  afterEach(() =>
    Promise.all(phones.splice(0).map((phone) => phone.remove())).finally(() => restore()),
  );
  return () => {
    const phone = new NodePhone();
    phones.push(phone);
    return phone;
  };
}
