/** The steps that get notifications to this device: install the app, allow notifications and send a test. */
import './device-setup.css';
import { callMethod, type Client } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useEffect, useReducer, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { readSession } from '../account/session-store.ts';
import { useWorkspace } from '../workspace/workspace.ts';
import { strings } from '../i18n/strings.ts';
import { waitForWorker } from '../worker/activation.ts';
import { getPlatform, installation, isAppInstalled } from '../account/install-offer.ts';
import { setNotificationsEnabled, useNotificationState } from './notifications.ts';

export function DeviceSetup(): ReactNode {
  const text = strings.deviceSetup;
  const refresh = useRefresh();
  const name = useWorkspace().name || 'Parley';
  const state = useNotificationState();
  const platform = getPlatform();
  const { offer } = installation;
  const isInstalled = isAppInstalled();
  const install = (): void => {
    // An offer works only once. The browser's menu remains.
    installation.offer = undefined;
    offer?.prompt().then(refresh, refresh);
  };
  if (!isSecureContext) return <p className="note">{text.needsHttps}</p>;
  return (
    <ol className="device-setup">
      {(platform !== 'desktop' || offer) && (
        <Step title={text.install(name)} isDone={isInstalled}>
          {offer ? (
            <Action label={text.installNow} onClick={install} />
          ) : (
            <p>{platform === 'ios' ? text.installIos : text.installAndroid}</p>
          )}
        </Step>
      )}
      <Step title={text.allow} isDone={state === 'on'}>
        {state === 'no' ? (
          <p>{describeUnavailable(isInstalled)}</p>
        ) : (
          <Action label={text.allowNow} onClick={() => void setNotificationsEnabled(true)} />
        )}
      </Step>
      <Step title={text.test} isDone={false}>
        {state === 'on' && <TestButton />}
      </Step>
    </ol>
  );
}

function describeUnavailable(isInstalled: boolean): string {
  const text = strings.deviceSetup;
  const isIos = getPlatform() === 'ios';
  if (isIos && !isInstalled) return text.installFirst;
  if ('Notification' in globalThis) return isIos ? text.blockedIos : text.blocked;
  return isIos ? text.unsupportedIos : text.unsupported;
}

/** Renders again after an installation, and when the user returns from the system's settings. */
function useRefresh(): () => void {
  const [, refresh] = useReducer((count: number) => count + 1, 0);
  useEffect(() => {
    const over = new AbortController();
    for (const name of ['beforeinstallprompt', 'appinstalled', 'focus', 'visibilitychange'])
      addEventListener(name, refresh, { signal: over.signal });
    return () => over.abort();
  }, []);
  return refresh;
}

function Step({
  title,
  isDone,
  children,
}: {
  title: string;
  isDone: boolean;
  children: ReactNode;
}): ReactNode {
  return (
    <li data-done={isDone}>
      {isDone && (
        <span role="img" aria-label={strings.done}>
          <Icon name="check" size={18} />
        </span>
      )}
      <b>{title}</b>
      {!isDone && children}
    </li>
  );
}

function Action({ label, onClick }: { label: string; onClick: () => void }): ReactNode {
  return (
    <button type="button" className="button primary" onClick={onClick}>
      {label}
    </button>
  );
}

function TestButton(): ReactNode {
  const client = useClient();
  const [status, setStatus] = useState('');
  const { run, isBusy, error } = useAction();
  const test = (): void => run(() => sendTest(client).then(setStatus));
  return (
    <>
      <Action label={strings.deviceSetup.testNow} onClick={test} />
      <p role="status">{isBusy ? strings.oneMoment : (error ?? status)}</p>
    </>
  );
}

/** The test takes the path of a real notification, through the server and the push service. */
async function sendTest(client: Client): Promise<string> {
  const text = strings.deviceSetup;
  if (client.features.get()?.has('push') === false) return text.noPush;
  try {
    await waitForWorker();
    await client.push.enable();
  } catch {
    return text.notSubscribed;
  }
  const { taken, answer = '' } = await callMethod(client, 'Devices.TestPush', {
    deviceId: readSession()?.deviceId,
  });
  return taken ? text.sent : text.rejected(answer);
}
