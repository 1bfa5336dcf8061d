/** Shows a prompt on an existing device when a new device is waiting to be linked. Otherwise renders its children. */
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useContext, useEffect, useState } from 'react';
import { strings } from '../i18n/strings.ts';
import { dismissId, isIdDismissed } from './dismissed-prompts.ts';
import {
  EncryptionContext,
  useEncryption,
} from '@parley/react/internal/encryption/use-encryption.ts';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';
import { findWaitingDevices, type WaitingDevice } from '@parley/sdk/internal';

/**
 * The server does not push link requests, so this device checks for them when the user becomes active again. Idle tabs
 * do not make requests.
 */
const ACTIVITY_CHECK_MS = 30_000;
/** Check more often while the prompt is visible, so that it disappears once the device is linked. */
const SHOWN_CHECK_MS = 3_000;
const ACTIVITY = ['pointermove', 'pointerdown', 'keydown'] as const;

export function LinkPrompt({ children }: { children: ReactNode }): ReactNode {
  const [device, setDevice] = useWaitingDevice();
  const show = useEncryptionSheet();
  if (device === undefined) return children;
  const dismiss = (): void => {
    dismissId('devices', device.deviceId);
    setDevice(undefined);
  };
  const text = strings.deviceWantsLink(device.name);
  return (
    <div className="ask" role="group" aria-label={text}>
      <p>{text}</p>
      <button type="button" className="link-button" onClick={dismiss}>
        {strings.ignoreDevice}
      </button>
      <button
        type="button"
        className="button pill"
        onClick={() => show({ approve: { name: device.name } })}
      >
        {strings.reviewDevice}
      </button>
    </div>
  );
}

function useWaitingDevice(): [WaitingDevice | undefined, (device: undefined) => void] {
  const client = useClient();
  const endToEnd = useContext(EncryptionContext);
  const isReady = useEncryption().phase === 'ready';
  const [device, setDevice] = useState<WaitingDevice | undefined>(undefined);
  const isShown = device !== undefined;
  useEffect(() => {
    if (endToEnd === undefined || !isReady) return undefined;
    const over = new AbortController();
    const { signal } = over;
    let checkedMs = performance.now();
    let isChecking = false;
    const check = async (): Promise<void> => {
      if (isChecking || document.hidden) return;
      isChecking = true;
      checkedMs = performance.now();
      // If the check fails, it is retried the next time the user is active.
      const waiting = await findWaitingDevices(client, endToEnd).catch(() => undefined);
      isChecking = false;
      if (waiting !== undefined && !signal.aborted)
        setDevice(waiting.find(({ deviceId }) => !isIdDismissed('devices', deviceId)));
    };
    const onActivity = (): void => {
      if (performance.now() - checkedMs > ACTIVITY_CHECK_MS) void check();
    };
    for (const name of ACTIVITY) addEventListener(name, onActivity, { signal, passive: true });
    addEventListener('focus', () => void check(), { signal });
    const timer = isShown ? setInterval(() => void check(), SHOWN_CHECK_MS) : undefined;
    void check();
    return () => {
      over.abort();
      clearInterval(timer);
    };
  }, [client, endToEnd, isReady, isShown]);
  return [device, setDevice];
}
