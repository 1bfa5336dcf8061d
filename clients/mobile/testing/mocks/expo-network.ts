import { getDevice, listen } from '../device.ts';

function readState() {
  const { isOnline } = getDevice();
  return { type: isOnline ? 'WIFI' : 'NONE', isConnected: isOnline, isInternetReachable: isOnline };
}

export const getNetworkStateAsync = async () => readState();

export function addNetworkStateListener(listener: (state: object) => void) {
  return listen('network', () => listener(readState()));
}
