/** Offers notifications. A phone gets its setup steps at once, and a desktop a single question after the first message. */
import { type ReactNode, useState, useSyncExternalStore } from 'react';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { preferences } from '@parley/react/internal/ui/preferences.ts';
import { TWO_REGIONS_PX, useMinWidth } from '../layout/use-min-width.ts';
import { DirectChatPrompt } from '../encryption/direct-chat-prompt.tsx';
import { LinkPrompt } from '../encryption/link-prompt.tsx';
import { RecoveryPrompt } from '../encryption/recovery-prompt.tsx';
import { strings } from '../i18n/strings.ts';
import { useConversationSearch } from '@parley/sdk/internal';
import { DeviceSetup } from './device-setup.tsx';
import { getPlatform } from '../account/install-offer.ts';
import { setNotificationsEnabled, useNotificationState } from './notifications.ts';

const KEY = 'parley.ask-setup';

/** The prompts about encryption take precedence. */
export function ListCard(): ReactNode {
  const state = useNotificationState();
  // The prompts remount their children when the keys load, which must not close the steps.
  const [sheet, open] = useSetupSheet();
  return (
    <>
      <LinkPrompt>
        <RecoveryPrompt>
          {getPlatform() === 'desktop' ? (
            state === 'ask' && <DesktopCard />
          ) : (
            <PhoneCard onOpen={open} />
          )}
        </RecoveryPrompt>
      </LinkPrompt>
      {sheet}
    </>
  );
}

/** A phone starts in a conversation, which hides the list. */
export function ConversationCard(): ReactNode {
  const isShown = !useMinWidth(TWO_REGIONS_PX) && getPlatform() !== 'desktop';
  const [sheet, open] = useSetupSheet();
  return (
    <>
      <DirectChatPrompt>{isShown && <PhoneCard onOpen={open} />}</DirectChatPrompt>
      {sheet}
    </>
  );
}

function DesktopCard(): ReactNode {
  const hasTalked = useConversationSearch('').some((row) => row.last !== undefined);
  return (
    hasTalked && (
      <Card action={strings.turnOn} onAnswer={(isOn) => void setNotificationsEnabled(isOn)} />
    )
  );
}

function PhoneCard({ onOpen }: { onOpen: () => void }): ReactNode {
  const state = useNotificationState();
  const isDismissed = useSyncExternalStore(subscribe, () => preferences.get(KEY) !== null);
  if (isDismissed || (state !== 'ask' && state !== 'no')) return null;
  return (
    <Card action={strings.deviceSetup.open} onAnswer={(isYes) => (isYes ? onOpen() : dismiss())} />
  );
}

function useSetupSheet(): [sheet: ReactNode, open: () => void] {
  const [isOpen, setOpen] = useState(false);
  const sheet = isOpen && (
    <Sheet title={strings.deviceSetup.title} close={() => setOpen(false)}>
      <div className="sheet-body" data-focus tabIndex={-1}>
        <DeviceSetup />
      </div>
    </Sheet>
  );
  return [sheet, () => setOpen(true)];
}

function Card({
  action,
  onAnswer,
}: {
  action: string;
  onAnswer: (isYes: boolean) => void;
}): ReactNode {
  return (
    <div className="ask" role="group" aria-label={strings.notifications}>
      <p>{strings.askNotifications}</p>
      <button type="button" className="link-button" onClick={() => onAnswer(false)}>
        {strings.notNow}
      </button>
      <button type="button" className="button pill" onClick={() => onAnswer(true)}>
        {action}
      </button>
    </div>
  );
}

function dismiss(): void {
  preferences.set(KEY, 'off');
  dispatchEvent(new Event(KEY));
}

function subscribe(fn: () => void): () => void {
  addEventListener(KEY, fn);
  return () => removeEventListener(KEY, fn);
}
