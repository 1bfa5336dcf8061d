/** The system's permission prompts, with the responses that Expo's modules share. */
import { Platform } from 'react-native';
import { deviceState } from './device.ts';

type Name = 'camera' | 'microphone' | 'notifications' | 'photos';

interface Permission {
  /** The user's choice at the next prompt. */
  answer: 'allow' | 'deny';
  /** Set this to simulate a change in the system settings. */
  status: 'undetermined' | 'granted' | 'denied';
  prompts: number;
}

export function permission(name: Name): Permission {
  const create = (): Permission => ({ answer: 'allow', status: 'undetermined', prompts: 0 });
  return deviceState(`permission.${name}`, create)();
}

/** iOS prompts once. Android stops prompting after the second denial. */
export async function getPermission(name: Name) {
  const { status, prompts } = permission(name);
  const canAskAgain = status !== 'denied' || (Platform.OS === 'android' && prompts < 2);
  return { status, granted: status === 'granted', canAskAgain, expires: 'never' as const };
}

export async function requestPermission(name: Name): ReturnType<typeof getPermission> {
  const { granted, canAskAgain } = await getPermission(name);
  if (!granted && canAskAgain) {
    const state = permission(name);
    state.prompts++;
    state.status = state.answer === 'allow' ? 'granted' : 'denied';
  }
  return getPermission(name);
}
