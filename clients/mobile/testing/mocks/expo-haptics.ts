/** Haptic feedback has no result that the app can observe. */
export const AndroidHaptics = { Long_Press: 'long-press' };
export const impactAsync = async (): Promise<void> => undefined;
export const performAndroidHapticsAsync = impactAsync;
