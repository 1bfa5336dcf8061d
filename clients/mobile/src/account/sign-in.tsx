/** The sign-in steps: server, password and two-factor authentication. */
import { type Auth, type WantedStep, wantedStep } from '@parley/sdk/auth';
import type { PasswordAccount } from '@parley/sdk/react-native';
import { type ReactNode, useEffect, useState } from 'react';
import { BackHandler, Platform, ScrollView, StyleSheet, View } from 'react-native';
import { Button, Field, Label } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { Icon } from '../ui/icon.tsx';
import { Screen } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { findServer } from './find-server.ts';
import { strings } from '../i18n/strings.ts';

interface SignInProps {
  readonly account: PasswordAccount;
  readonly url: string | undefined;
  readonly notice: string | undefined;
  readonly onDone: () => void;
}

interface StepProps {
  readonly auth: Auth;
  readonly onBack: () => void;
  readonly onDone: () => void;
}

export function SignIn({ account, url = '', notice, onDone }: SignInProps) {
  const [address, setAddress] = useState(url);
  const [auth, setAuth] = useState<Auth>();
  const action = useAction(async () => {
    const origin = await findServer(address);
    setAddress(origin);
    setAuth(await account.chooseServer(origin));
  });
  if (auth !== undefined)
    return (
      <PasswordStep auth={auth} url={address} onBack={() => setAuth(undefined)} onDone={onDone} />
    );
  return (
    <Form
      title={strings.welcomeToParley}
      hint={notice ?? strings.addressHint}
      submit={strings.continue}
      action={action}
    >
      <Field
        label={strings.serverAddress}
        placeholder="chat.example.com"
        inputMode="url"
        value={address}
        onChangeText={setAddress}
        onSubmitEditing={action.run}
      />
    </Form>
  );
}

function PasswordStep({ auth, url, onBack, onDone }: StepProps & { url: string }) {
  const [username, setUsername] = useState('');
  const [password, setPassword] = useState('');
  const [step, setStep] = useState<WantedStep>();
  const action = useAction(async () => {
    if (username.trim() === '' || password === '') throw new Error(strings.credentialsMissing);
    await auth.logIn({ username: username.trim(), password }).then(onDone, (error: unknown) => {
      const next = wantedStep(error);
      if (next === undefined) throw error;
      if (next.wants === 'second-factor' && next.setUp !== undefined)
        throw new Error(strings.factorRequired);
      setStep(next);
    });
  });
  if (step !== undefined)
    return <CodeStep auth={auth} step={step} onBack={() => setStep(undefined)} onDone={onDone} />;
  const hint = url.startsWith('http:') ? strings.notEncrypted(url) : new URL(url).host;
  return (
    <Form
      title={strings.signIn}
      hint={hint}
      submit={strings.signIn}
      action={action}
      onBack={onBack}
    >
      <Field
        label={strings.usernameOrEmailAddress}
        autoComplete="username"
        autoFocus
        value={username}
        onChangeText={setUsername}
      />
      <Field
        label={strings.password}
        autoComplete="current-password"
        secureTextEntry
        value={password}
        onChangeText={setPassword}
        onSubmitEditing={action.run}
      />
      <Label size="small" color="muted">
        {strings.accountHint}
      </Label>
    </Form>
  );
}

function CodeStep({ auth, step, onBack, onDone }: StepProps & { step: WantedStep }) {
  const [code, setCode] = useState('');
  const action = useAction(async () => {
    await auth.continueSignIn({ ticket: step.ticket, code: code.trim() });
    onDone();
  });
  return (
    <Form
      title={strings.verifyYourSignIn}
      hint={describeStep(step)}
      submit={strings.verify}
      action={action}
      onBack={onBack}
    >
      <Field
        label={strings.code}
        autoComplete="one-time-code"
        autoFocus
        value={code}
        onChangeText={setCode}
        onSubmitEditing={action.run}
      />
    </Form>
  );
}

function describeStep(step: WantedStep): string {
  if (step.wants === 'email-code') return strings.codeSent(step.email);
  return step.hasApp ? strings.appCodeHint : strings.passkeyHint;
}

interface FormProps {
  readonly title: string;
  readonly hint: string;
  readonly submit: string;
  readonly action: ReturnType<typeof useAction>;
  readonly onBack?: () => void;
  readonly children: ReactNode;
}

function Form({ title, hint, submit, action, onBack, children }: FormProps) {
  const colors = useColors();
  // Leaving during a request would store this server's tokens under the next server's address.
  const goBack = (): boolean => {
    if (!action.isBusy) onBack?.();
    return onBack !== undefined;
  };
  useEffect(() => {
    if (Platform.OS !== 'android') return undefined;
    const subscription = BackHandler.addEventListener('hardwareBackPress', goBack);
    return () => subscription.remove();
  });
  return (
    <Screen>
      <ScrollView contentContainerStyle={styles.form} keyboardShouldPersistTaps="handled">
        <View style={[styles.logo, { backgroundColor: colors.accent }]}>
          <Icon name="chat" color="onAccent" size={38} />
        </View>
        <Label role="heading" aria-level={1} size="large" style={styles.centered}>
          {title}
        </Label>
        <Label color="muted" style={styles.centered}>
          {hint}
        </Label>
        {children}
        {action.error !== undefined && (
          <Label role="alert" color="danger">
            {action.error}
          </Label>
        )}
        <Button label={submit} kind="primary" isBusy={action.isBusy} onPress={action.run} />
        {onBack && <Button label={strings.back} onPress={goBack} />}
      </ScrollView>
    </Screen>
  );
}

const styles = StyleSheet.create({
  form: {
    flexGrow: 1,
    justifyContent: 'center',
    alignSelf: 'center',
    width: '100%',
    maxWidth: 440,
    padding: 24,
    gap: 16,
  },
  logo: { alignSelf: 'center', padding: 18, borderRadius: 22 },
  centered: { textAlign: 'center' },
});
