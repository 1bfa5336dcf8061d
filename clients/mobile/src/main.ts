import { registerRootComponent } from 'expo';
import { I18nManager } from 'react-native';
import { App } from './app.tsx';
import { getDirection } from './i18n/languages.ts';
import { language } from './i18n/strings.ts';

// A change of direction takes effect at the next start.
I18nManager.allowRTL(getDirection(language) === 'rtl');
I18nManager.forceRTL(getDirection(language) === 'rtl');
registerRootComponent(App);
