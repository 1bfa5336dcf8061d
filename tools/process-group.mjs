/** Ends a suite of tests with all that it started. */
import { setTimeout as sleep } from 'node:timers/promises';

/** What servers and browsers of a suite that is ended get to leave in good order. */
const LEAVE_MS = 15_000;

export async function left(child) {
  signalGroup(child, 'SIGTERM');
  const deadline = performance.now() + LEAVE_MS;
  while (performance.now() < deadline && signalGroup(child, 0)) await sleep(100);
  signalGroup(child, 'SIGKILL');
}

/** Whether there was anybody to signal. */
export function signalGroup({ pid }, signal) {
  try {
    return process.kill(-pid, signal);
  } catch {
    return false;
  }
}
