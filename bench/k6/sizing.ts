/**
 * The workloads of the sizing guide, without push notifications. Every minute must meet the guide's latency target.
 *
 *   k6 run -e URL=http://127.0.0.1:8080 -e WORKLOAD=chat -e RATE=50 bench/k6/sizing.ts
 */
import { WORKLOADS } from '../load/sizing-workloads.ts';
import { createDeviceDriver } from './client/device.ts';
import { connectWebSocket } from './client/websocket-transport.ts';
import { MINUTE_SECONDS, readInteger, readText, SIZING_P99_MS } from './run/environment.ts';
import { readPlan } from './run/plan.ts';
import { defineScript } from './run/script.ts';

const name = readText('WORKLOAD', 'chat').toLowerCase();
if (name !== 'chat' && name !== 'backend')
  throw new TypeError(`WORKLOAD is "${name}": set it to chat or backend`);
const workload = WORKLOADS[name];
const rate = readInteger('RATE', 10);
const users = readInteger('USERS', Math.ceil(rate * workload.usersPerRate));

const plan = readPlan({
  name: 'sizing',
  transport: 'WebSocket',
  conversations: Math.ceil(users / (2 + workload.groupShare * (workload.groupMembers - 2))),
  rate,
  seconds: 1200,
  deliveryP99Ms: SIZING_P99_MS,
});
const reconnectsPerHour = readInteger('RECONNECTS', workload.reconnectsPerHour, 0);
const minutes = Math.ceil(plan.seconds / MINUTE_SECONDS);
const script = defineScript(
  { ...plan, minutes, workload: { ...workload, reconnectsPerHour } },
  createDeviceDriver(connectWebSocket),
);

export const { options, setup, teardown, handleSummary } = script;
export default script.run;
