/** The root component, which shows either the sign-in steps or the signed-in app. */
import { ClientProvider } from '@parley/sdk/react';
import { hasSessionEnded, type PasswordAccountState } from '@parley/sdk/react-native';
import { useEffect, useRef, useState } from 'react';
import { Platform, StatusBar, View } from 'react-native';
import { SafeAreaProvider } from 'react-native-safe-area-context';
import { account } from './account/account.ts';
import { ServerInfoLoader } from './account/server-info.ts';
import { AccountContext, SessionContext } from './account/session-context.ts';
import { setCurrentServer, watchSystemLinks } from './account/incoming-links.ts';
import { Welcome } from './joining/welcome.tsx';
import { eraseTemporaryFiles } from './media/originals.ts';
import { Navigator } from './navigator.tsx';
import { Button } from './ui/controls.tsx';
import { ScreenBoundary } from './ui/error-boundary.tsx';
import { describeError } from './ui/errors.ts';
import { EmptyState, Screen, Spinner } from './ui/screen.tsx';
import { Confirm } from './ui/sheet.tsx';
import { useIsDark } from './ui/theme.ts';
import { Toasts } from './ui/toast.tsx';
import { language, strings } from './i18n/strings.ts';

export function App() {
  useEffect(watchSystemLinks, []);
  return (
    <SafeAreaProvider>
      <StatusBar barStyle={useIsDark() ? 'light-content' : 'dark-content'} />
      <View {...(Platform.OS === 'web' && { lang: language })} style={{ flex: 1 }}>
        <ScreenBoundary>
          <Content />
        </ScreenBoundary>
        <Toasts />
      </View>
    </SafeAreaProvider>
  );
}

function Content() {
  const [state, setState] = useState<PasswordAccountState & { error?: string }>();
  const [notice, setNotice] = useState<string>();
  const [isErasing, setErasing] = useState(false);
  const fail = (error: unknown): void => setState({ error: describeError(error) });
  const load = (): void => {
    setState(undefined);
    account.load().then(setState, fail);
  };
  // Deleting the account also ends the session, so two sign-outs can overlap.
  const leaving = useRef<Promise<void>>(undefined);
  const signOut = (why?: string): void => {
    if (why !== undefined && leaving.current !== undefined) return;
    setState(undefined);
    setNotice(why);
    const work: Promise<void> = Promise.resolve(leaving.current)
      .then(() => account.signOut({ keepUnsent: why !== undefined }))
      .then(() => (leaving.current === work ? load() : undefined), fail)
      .finally(() => {
        if (leaving.current === work) leaving.current = undefined;
      });
    leaving.current = work;
  };
  const { session, auth } = state ?? {};
  useEffect(load, []);
  const isSignedOut = state !== undefined && state.error === undefined && session === undefined;
  useEffect(() => {
    if (isSignedOut) eraseTemporaryFiles();
  }, [isSignedOut]);
  useEffect(() => {
    setCurrentServer(session?.url);
    if (session === undefined) return undefined;
    const onEnded = (): void => signOut(strings.reasons['REFRESH_REUSED']);
    const { phase, reason } = session.client.connection.get();
    if (phase === 'stopped' && reason !== undefined && hasSessionEnded(reason)) onEnded();
    return session.client.on('signedOut', onEnded);
  }, [session]);

  if (state === undefined)
    return (
      <Screen>
        <Spinner />
      </Screen>
    );
  if (state.error !== undefined)
    return (
      <Screen>
        <EmptyState title={strings.parleyCouldNotStart} text={state.error}>
          <Button label={strings.tryAgain} onPress={load} />
          <Button label={strings.signOutAndErase} kind="danger" onPress={() => setErasing(true)} />
        </EmptyState>
        {isErasing && (
          <Confirm
            title={strings.askSignOut}
            text={`${strings.signOutWarning} ${strings.eraseLosesKeys}`}
            label={strings.signOutAndErase}
            onConfirm={() => signOut()}
            onClose={() => setErasing(false)}
          />
        )}
      </Screen>
    );
  if (session === undefined || auth === undefined)
    return <Welcome url={state.url} notice={notice} onDone={load} />;
  return (
    <SessionContext value={session}>
      <ClientProvider value={session.client}>
        <AccountContext value={{ auth, signOut: () => signOut() }}>
          <ServerInfoLoader />
          <Navigator />
        </AccountContext>
      </ClientProvider>
    </SessionContext>
  );
}
