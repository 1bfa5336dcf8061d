/**
 * Rarely used screens. They are split from the chat bundle and loaded shortly after it, so that the chat appears sooner
 * and the screens are ready when needed.
 */
import { type ComponentType, lazy, type ReactNode, Suspense, useEffect, useState } from 'react';
import { loadRareStrings, strings } from '../i18n/strings.ts';
import { Sheet } from './sheet.tsx';

const loaders: (() => Promise<unknown>)[] = [];

export const ApproveSheet = lazyScreen(
  async () => (await import('../encryption/approve-device.tsx')).ApproveSheet,
);
export const FindResults = lazyScreen(
  async () => (await import('../list/search-results.tsx')).SearchResults,
);
export const ForwardSheet = lazyScreen(
  async () => (await import('../timeline/forward.tsx')).ForwardSheet,
);
export const Help = lazyScreen(async () => (await import('../keys/help.tsx')).ShortcutHelp);
export const InfoBody = lazyScreen(async () => (await import('../info/info-pane.tsx')).InfoBody);
export const JoinSheet = lazyScreen(async () => (await import('../info/join-sheet.tsx')).JoinSheet);
export const NewConversation = lazyScreen(
  async () => (await import('../info/new-conversation.tsx')).NewConversation,
);
export const RecoverySheet = lazyScreen(
  async () => (await import('../encryption/recovery-code.tsx')).RecoverySheet,
);
export const ReportSheet = lazyScreen(
  async () => (await import('../info/report-sheet.tsx')).ReportSheet,
);
export const SafetySheet = lazyScreen(
  async () => (await import('../encryption/safety-number.tsx')).SafetySheet,
);
export const Settings = lazyScreen(async () => (await import('../settings/settings.tsx')).Settings);
export const UnlockSheet = lazyScreen(
  async () => (await import('../encryption/unlock.tsx')).UnlockSheet,
);

/** Leaves time for the first paint and its network requests. */
const LOAD_AFTER_MS = 1_000;

export function usePreloadScreens(): void {
  useEffect(() => {
    const timer = setTimeout(() => {
      // A screen that fails to load now is requested again when it is opened.
      for (const load of loaders) load().catch(() => undefined);
    }, LOAD_AFTER_MS);
    return () => clearTimeout(timer);
  }, []);
}

function lazyScreen<P extends object>(
  load: () => Promise<ComponentType<P>>,
): (props: P) => ReactNode {
  let loaded: ComponentType<P> | undefined;
  const loading = async (): Promise<ComponentType<P>> => {
    const [screen] = await Promise.all([load(), loadRareStrings()]);
    return (loaded = screen);
  };
  loaders.push(loading);
  const Screen = lazy(async () => ({ default: await loading().catch(() => LoadError) }));
  return function OnDemand(props) {
    // React renders lazy components up to 0.3 s late even if they are already loaded, so they would miss any key
    // presses during that time.
    const [Ready] = useState(() => loaded);
    if (Ready !== undefined) return <Ready {...props} />;
    return (
      <Suspense>
        <Screen {...props} />
      </Suspense>
    );
  };
}

/** After an upgrade, the server serves a newer build of the page, so reloading fixes the problem. */
function LoadError({ onClose }: { readonly onClose?: () => void }): ReactNode {
  const notice = (
    <div className="sheet-body">
      <p role="alert">{strings.screenNotLoaded}</p>
      <button type="button" className="button primary" onClick={() => location.reload()}>
        {strings.reload}
      </button>
    </div>
  );
  if (onClose === undefined) return notice;
  return (
    <Sheet title="Parley" close={onClose}>
      {notice}
    </Sheet>
  );
}
