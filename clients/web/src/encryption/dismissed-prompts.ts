/** The prompts that the user can dismiss on this device. They stay dismissed until the user signs out. */
type Prompt = 'unlock' | 'recovery';

const KEYS: Readonly<Record<Prompt, string>> = {
  unlock: 'parley.ask-unlock',
  recovery: 'parley.ask-recovery',
};

const DISMISSED_KEY = 'parley.dismissed-devices';
const DISMISSED_MAX = 50;

export function isPromptDismissed(question: Prompt): boolean {
  return localStorage.getItem(KEYS[question]) === 'off';
}

export function dismissPrompt(question: Prompt): void {
  localStorage.setItem(KEYS[question], 'off');
}

export function isDeviceDismissed(deviceId: string): boolean {
  return readDismissedDevices().includes(deviceId);
}

/** Records that the user does not want to be prompted again about linking the given device. */
export function dismissDevice(deviceId: string): void {
  const ids = [...readDismissedDevices(), deviceId].slice(-DISMISSED_MAX);
  localStorage.setItem(DISMISSED_KEY, ids.join(' '));
}

function readDismissedDevices(): string[] {
  return localStorage.getItem(DISMISSED_KEY)?.split(' ') ?? [];
}

export function clearDismissals(): void {
  localStorage.removeItem(DISMISSED_KEY);
  for (const key of Object.values(KEYS)) localStorage.removeItem(key);
}
