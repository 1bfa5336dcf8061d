import { existsSync } from 'node:fs';
import { media } from '../media-state.ts';

export async function shareAsync(uri: string): Promise<void> {
  if (!uri.startsWith('file:') || !existsSync(new URL(uri)))
    throw new Error('Only readable local file URLs are supported');
  media().passedOn.push({ how: 'share', uri });
}
