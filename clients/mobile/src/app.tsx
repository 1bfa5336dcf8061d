/** The root component, which shows either the sign-in steps or the signed-in app. */
import { ClientProvider } from '@parley/sdk/react';
import { hasSessionEnded, type PasswordAccountState } from '@parley/sdk/react-native';
import { useEffect, useState } from 'react';
import { StatusBar } from 'react-native';
import { SafeAreaProvider } from 'react-native-safe-area-context';
import { account } from './account/account.ts';
import { SessionContext } from './account/session-context.ts';
import { SignIn } from './account/sign-in.tsx';
import { Navigator } from './navigator.tsx';
import { Button } from './ui/controls.tsx';
import { describeError } from './ui/errors.ts';
import { EmptyState, Screen, Spinner } from './ui/screen.tsx';
import { useIsDark } from './ui/theme.ts';
import { strings } from './i18n/strings.ts';

export function App() {
  return (
    <SafeAreaProvider>
      <StatusBar barStyle={useIsDark() ? 'light-content' : 'dark-content'} />
      <Content />
    </SafeAreaProvider>
  );
}

function Content() {
  const [state, setState] = useState<PasswordAccountState & { error?: string }>();
  const [notice, setNotice] = useState<string>();
  const fail = (error: unknown): void => setState({ error: describeError(error) });
  const load = (): void => {
    setState(undefined);
    account.load().then(setState, fail);
  };
  const signOut = (why?: string): void => {
    setState(undefined);
    setNotice(why);
    account.signOut({ keepUnsent: why !== undefined }).then(load, fail);
  };
  const session = state?.session;
  useEffect(load, []);
  useEffect(() => {
    if (session === undefined) return undefined;
    const onEnded = (): void => signOut(strings.sessionEnded);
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
          <Button label={strings.signOutAndErase} kind="danger" onPress={() => signOut()} />
        </EmptyState>
      </Screen>
    );
  if (session === undefined)
    return <SignIn account={account} url={state.url} notice={notice} onDone={load} />;
  return (
    <SessionContext value={session}>
      <ClientProvider value={session.client}>
        <Navigator onSignOut={() => signOut()} />
      </ClientProvider>
    </SessionContext>
  );
}
