import { media } from '../media-state.ts';

const { wakeLocks } = media();
// The locks of the previous process ended with it.
wakeLocks.clear();

export const activateKeepAwakeAsync = async (tag: string) => void wakeLocks.add(tag);
export const deactivateKeepAwake = async (tag: string) => void wakeLocks.delete(tag);
