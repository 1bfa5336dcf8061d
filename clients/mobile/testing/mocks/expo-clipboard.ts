/** The system clipboard. On iOS and Android, a write always resolves to true. */
import { deviceState } from '../device.ts';

export const clipboard = deviceState('clipboard', () => ({ text: '' }));

export async function setStringAsync(text: string): Promise<boolean> {
  clipboard().text = text;
  return true;
}

export const getStringAsync = async () => clipboard().text;
