/** The prompts that the user can dismiss on this device. They stay dismissed until the user signs out, or a reminder is due. */
import { isRecoveryReminderDue } from '@parley/sdk/internal';
import { preferences } from '@parley/react/internal/ui/preferences.ts';

type Prompt = 'unlock' | 'recovery';

const KEYS: Readonly<Record<Prompt, string>> = {
  unlock: 'parley.ask-unlock',
  recovery: 'parley.ask-recovery',
};

/** The devices that the user does not want to link, and the chats that they know to be unencrypted. */
const LISTS = { devices: 'parley.dismissed-devices', chats: 'parley.dismissed-chats' } as const;
const DISMISSED_MAX = 200;

export function isPromptDismissed(question: Prompt): boolean {
  const dismissedAt = preferences.get(KEYS[question]);
  return question === 'recovery'
    ? !isRecoveryReminderDue(dismissedAt, Date.now())
    : dismissedAt !== null;
}

export function dismissPrompt(question: Prompt): void {
  preferences.set(KEYS[question], String(Date.now()));
}

export function isIdDismissed(list: keyof typeof LISTS, id: string): boolean {
  return readDismissedIds(list).includes(id);
}

export function dismissId(list: keyof typeof LISTS, id: string): void {
  preferences.set(LISTS[list], [...readDismissedIds(list), id].slice(-DISMISSED_MAX).join(' '));
}

function readDismissedIds(list: keyof typeof LISTS): string[] {
  return preferences.get(LISTS[list])?.split(' ') ?? [];
}

export function clearDismissals(): void {
  for (const key of Object.values({ ...KEYS, ...LISTS })) preferences.set(key, null);
}
