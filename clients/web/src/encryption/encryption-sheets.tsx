/**
 * The encryption sheets, which can be opened from several parts of the page. If this device is locked and the user has
 * encrypted chats, the unlock sheet opens automatically until the user dismisses it.
 */
import { isRecoveryUnsaved, usePendingRotation, useRecoveryLoss } from '@parley/sdk/internal';
import { useClient, useMe, useStore } from '@parley/sdk/react';
import { type ReactNode, useContext, useEffect, useRef, useState } from 'react';
import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';
import { useRoute } from '../navigation/route.ts';
import { useToast } from '@parley/react/internal/ui/toasts.tsx';
import { strings } from '../i18n/strings.ts';
import { takeDeviceLink } from './link-url.ts';
import type { RecoveryCause } from './recovery-code.tsx';
import { isPromptDismissed, dismissPrompt } from './dismissed-prompts.ts';
import {
  EncryptionContext,
  useEncryption,
  useHasEncryptedChats,
} from '@parley/react/internal/encryption/use-encryption.ts';
import {
  type EncryptionSheet,
  ShowSheetContext,
} from '@parley/react/internal/encryption/use-encryption-sheet.ts';

const ApproveSheet = lazyScreen(async () => (await import('./approve-device.tsx')).ApproveSheet);
const RecoverySheet = lazyScreen(async () => (await import('./recovery-code.tsx')).RecoverySheet);
const SafetySheet = lazyScreen(async () => (await import('./safety-number.tsx')).SafetySheet);
const UnlockSheet = lazyScreen(async () => (await import('./unlock.tsx')).UnlockSheet);

type OpenSheet = EncryptionSheet | undefined;

export function EncryptionSheets({ children }: { children: ReactNode }): ReactNode {
  const [open, setOpen] = useState<OpenSheet>(undefined);
  useUnlockSheet(setOpen);
  useDeviceLink(setOpen);
  usePendingRotation(useContext(EncryptionContext), localStorage);
  const [cause, setCause] = useRecoveryCause(open === 'recovery');
  const close = (): void => setOpen(undefined);
  return (
    <ShowSheetContext value={setOpen}>
      {children}
      {open === 'unlock' && (
        <UnlockSheet
          onClose={() => {
            dismissPrompt('unlock');
            close();
          }}
        />
      )}
      {open === 'recovery' && <RecoverySheet onClose={close} />}
      {cause !== undefined && <RecoverySheet cause={cause} onClose={() => setCause(undefined)} />}
      {typeof open === 'object' && <DetailSheet sheet={open} onClose={close} />}
    </ShowSheetContext>
  );
}

function DetailSheet({
  sheet,
  onClose,
}: {
  sheet: Exclude<EncryptionSheet, string>;
  onClose: () => void;
}): ReactNode {
  if ('safetyOf' in sheet) return <SafetySheet userId={sheet.safetyOf} onClose={onClose} />;
  if ('approve' in sheet) return <ApproveSheet device={sheet.approve} onClose={onClose} />;
  return <UnlockSheet scanned={sheet.linkWith} onClose={onClose} />;
}

/** Asks for a new recovery key when the key stops working, or if the page was closed while it displayed one. */
function useRecoveryCause(
  isCreating: boolean,
): [RecoveryCause | undefined, (cause: undefined) => void] {
  const { userId } = useMe();
  const { phase, hasRecovery } = useEncryption();
  const [cause, setCause] = useState<RecoveryCause | undefined>(() =>
    isRecoveryUnsaved(localStorage, userId) ? 'unsaved' : undefined,
  );
  useRecoveryLoss(useContext(EncryptionContext), localStorage, (isOwnAction) => {
    if (!isCreating) setCause(isOwnAction ? 'replace' : 'lost');
  });
  const isDue = cause !== 'unsaved' || (phase === 'ready' && hasRecovery);
  useEffect(() => {
    if (isCreating) setCause(undefined);
  }, [isCreating]);
  return [isDue ? cause : undefined, setCause];
}

/** Opens the sheet for a scanned QR code as soon as we know whether this device has the keys. */
function useDeviceLink(setOpen: (open: OpenSheet) => void): void {
  const { phase } = useEncryption();
  const endToEnd = useContext(EncryptionContext);
  const notify = useToast();
  useEffect(() => {
    if (phase !== 'ready' && phase !== 'locked') return undefined;
    const openLink = (): void => {
      const link = takeDeviceLink();
      if (link === undefined) return;
      if (link.action === 'approve') return setOpen({ approve: { code: link.code } });
      const show = (): void => {
        if (endToEnd?.state.get().phase === 'locked') setOpen({ linkWith: link.code });
        else notify(strings.alreadyLinked);
      };
      // The device that shows the code may just have replaced this device's unused keys.
      endToEnd?.unlockIfUnused().then(show, show);
    };
    openLink();
    addEventListener('hashchange', openLink);
    return () => removeEventListener('hashchange', openLink);
  }, [phase, endToEnd, setOpen, notify]);
}

/** Closes the sheet and shows a notice when the device is unlocked, regardless of how it was unlocked. */
function useUnlockSheet(setOpen: (change: (open: OpenSheet) => OpenSheet) => void): void {
  const { phase, wasReset } = useEncryption();
  const notify = useToast();
  const before = useRef(phase);
  const hasChats = useHasEncryptedChats();
  const route = useRoute();
  const [firstRoute] = useState(route);
  const client = useClient();
  const first = useStore(firstRoute ? client.conversation(firstRoute).info : undefined);
  // Never interrupt a conversation that the user has opened. A sign-in can return to one that they cannot read.
  const canInterrupt = route === undefined || (route === firstRoute && first?.encrypted === true);
  const shouldPrompt = phase === 'locked' && hasChats && canInterrupt;
  useEffect(() => {
    if (shouldPrompt && !isPromptDismissed('unlock')) setOpen((open) => open ?? 'unlock');
  }, [shouldPrompt, setOpen]);
  useEffect(() => {
    const wasLocked = before.current === 'locked';
    before.current = phase;
    if (phase !== 'ready' || !wasLocked) return;
    const isUnlock = (open: OpenSheet): boolean =>
      open === 'unlock' || (typeof open === 'object' && 'linkWith' in open);
    setOpen((open) => (isUnlock(open) ? undefined : open));
    if (hasChats) notify(wasReset ? strings.resetDone : strings.unlocked);
  }, [phase, wasReset, hasChats, setOpen, notify]);
}
