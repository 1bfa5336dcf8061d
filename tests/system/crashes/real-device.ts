/** Runs the simulator's scripted device with a real WebSocket and the real clock. */
import WebSocket from 'ws';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type {
  DeviceOptions,
  DeviceSocket,
  DeviceEnvironment,
} from '../../sim/device-environment.ts';
import { ScriptedDevice } from '../../sim/scripted-device.ts';
import type { DeviceSocketEvents } from '../../sim/virtual-socket.ts';

export interface RealDeviceOptions
  extends Omit<DeviceOptions, 'time' | 'world'>,
    Omit<DeviceEnvironment, 'nowMs' | 'open'> {
  /** Called for each connection, because a restarted server may use a different port. */
  readonly getUrl: () => string;
}

export function createRealDevice(options: RealDeviceOptions): ScriptedDevice {
  const open = (events: DeviceSocketEvents): DeviceSocket => connect(options.getUrl(), events);
  return new ScriptedDevice({
    ...options,
    time: { ...REAL_CLOCK, ...REAL_TIMERS },
    world: { ...options, nowMs: REAL_CLOCK.monotonicMs, open },
  });
}

function connect(url: string, events: DeviceSocketEvents): DeviceSocket {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/ws`, 'parley.v1.json');
  socket.on('open', () => events.onOpen());
  socket.on('message', (bytes: Buffer) => events.message(bytes.toString()));
  socket.on('close', (code, reason) => events.onClose(code, reason.toString()));
  socket.on('error', () => undefined);
  return {
    sendText: (text) => {
      if (socket.readyState === WebSocket.OPEN) socket.send(text);
    },
    disconnect: () => socket.terminate(),
  };
}
