import { bindToProcess, deviceState } from '../device.ts';

export const AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY = 1;

const keychain = deviceState('keychain', () => new Map<string, string>())();
const whileAlive = bindToProcess();

function access<T>(key: string, call: () => T): Promise<T> {
  return whileAlive(() => {
    if (!/^[\w.-]+$/.test(key)) throw new Error('Invalid key provided to SecureStore.');
    return call();
  });
}

export const getItemAsync = (key: string) => access(key, () => keychain.get(key) ?? null);
export const setItemAsync = (key: string, value: string) =>
  access(key, () => void keychain.set(key, value));
export const deleteItemAsync = (key: string) => access(key, () => void keychain.delete(key));
