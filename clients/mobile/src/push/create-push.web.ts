/** The web build has no push notifications. `?conversationId=…&sequence=…` opens a message as a notification would. */
import { parseTarget, type PushPort } from '@parley/sdk/react-native';
import { strings } from '../i18n/strings.ts';

export function createPush(): PushPort {
  return {
    register: async () => 'unsupported',
    listen(open) {
      const target = parseTarget(Object.fromEntries(new URLSearchParams(location.search)));
      history.replaceState(null, '', location.pathname);
      if (target !== undefined) open(target);
      return () => undefined;
    },
    dismiss: async () => undefined,
    setBadge: async () => undefined,
    async setUnsentReminder(isShown) {
      document.title = isShown ? strings.parleyUnsentMessages : 'Parley';
    },
    unregister: async () => undefined,
  };
}
