import { registerRootComponent } from 'expo';
import { I18nManager, Platform } from 'react-native';
import { App } from './app.tsx';
import { isMirrored } from './ui/direction.ts';

// The system mirrors the layout for a right-to-left language before JavaScript starts. These two settings persist and
// apply only at the next start, so an override would lag behind a change of language. Earlier versions stored one.
I18nManager.allowRTL(true);
I18nManager.forceRTL(false);
if (Platform.OS === 'web' && isMirrored) document.dir = 'rtl';
registerRootComponent(App);
