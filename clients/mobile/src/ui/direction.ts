/** The layout's direction. A phone takes it from the system, and the web build takes it from the language. */
import { I18nManager, Platform } from 'react-native';
import { getDirection } from '@parley/sdk/portable/i18n/languages';
import { language } from '../i18n/strings.ts';

const isWeb = Platform.OS === 'web';

export const isMirrored = isWeb ? getDirection(language) === 'rtl' : I18nManager.isRTL;

/** On a phone, a mirrored layout swaps the meanings of `left` and `right`. */
export const TEXT_START = isWeb && isMirrored ? 'right' : 'left';
export const TEXT_END = isWeb && isMirrored ? 'left' : 'right';
