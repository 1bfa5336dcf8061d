/** The setting that controls whether to generate previews for links typed on this device. */
import { preferences } from '../ui/preferences.ts';

const KEY = 'parley.cards';

export function areLinkPreviewsOn(): boolean {
  return preferences.get(KEY) !== 'off';
}

export function setLinkPreviews(isOn: boolean): void {
  preferences.set(KEY, isOn ? null : 'off');
}
