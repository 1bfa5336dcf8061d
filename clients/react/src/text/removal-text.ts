import { strings } from '../i18n/strings.ts';

/** An expired message appears only where something else refers to it, such as a reply or a thread. */
export function describeRemoval({ expired }: { readonly expired?: boolean }): string {
  return expired ? strings.messageExpired : strings.messageDeleted;
}
