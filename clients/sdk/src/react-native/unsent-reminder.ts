/** The outbox does not send in the background, so a notification asks the user to come back. */
import type { StorePort } from '../storage/store-port.ts';
import type { Foreground } from './foreground-transport.ts';
import type { PushPort } from './push-port.ts';

/** Returns an unsubscribe function. */
export function watchUnsent(
  foreground: Foreground,
  store: Pick<StorePort, 'readOwn'>,
  push: Pick<PushPort, 'setUnsentReminder'>,
): () => void {
  const update = async (): Promise<void> => {
    const entries = await store.readOwn('outbox', { from: [], through: ['\uffff'] });
    const hasUnsent = entries.some(({ value }) => !(value as { failed?: object }).failed);
    await push.setUnsentReminder(hasUnsent && !foreground.get());
  };
  const onChange = (): void => void update().catch(() => undefined);
  onChange();
  return foreground.subscribe(onChange);
}
