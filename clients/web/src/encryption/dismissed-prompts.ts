/** The prompts that the user can dismiss on this device. They stay dismissed until the user signs out. */
import { preferences } from '@parley/react/internal/ui/preferences.ts';

type Prompt = 'unlock' | 'recovery';

const KEYS: Readonly<Record<Prompt, string>> = {
  unlock: 'parley.ask-unlock',
  recovery: 'parley.ask-recovery',
};

const DISMISSED_KEY = 'parley.dismissed-devices';
const DISMISSED_MAX = 50;

export function isPromptDismissed(question: Prompt): boolean {
  return preferences.get(KEYS[question]) === 'off';
}

export function dismissPrompt(question: Prompt): void {
  preferences.set(KEYS[question], 'off');
}

export function isDeviceDismissed(deviceId: string): boolean {
  return readDismissedDevices().includes(deviceId);
}

/** Records that the user does not want to be prompted again about linking the given device. */
export function dismissDevice(deviceId: string): void {
  const ids = [...readDismissedDevices(), deviceId].slice(-DISMISSED_MAX);
  preferences.set(DISMISSED_KEY, ids.join(' '));
}

function readDismissedDevices(): string[] {
  return preferences.get(DISMISSED_KEY)?.split(' ') ?? [];
}

export function clearDismissals(): void {
  preferences.set(DISMISSED_KEY, null);
  for (const key of Object.values(KEYS)) preferences.set(key, null);
}
