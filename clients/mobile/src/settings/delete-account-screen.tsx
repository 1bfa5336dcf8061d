/** Deletes the account after explaining the consequences and verifying the user. */
import { ClientError } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { useHasFeature } from '@parley/sdk/internal';
import { useMe } from '@parley/sdk/react';
import { useState } from 'react';
import { View } from 'react-native';
import { type Proof, useProof } from '../account/use-proof.ts';
import { useAccountActions, useSession } from '../account/session-context.ts';
import { strings } from '../i18n/strings.ts';
import { signInWithProvider } from '../joining/provider.ts';
import { describeSignInError } from '../joining/sign-in-errors.ts';
import type { ScreenProps } from '../routes.ts';
import { Button, Field, Label } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { SwitchRow } from '../ui/rows.tsx';
import { EmptyState, ErrorText, Form, Header, Screen, Spinner } from '../ui/screen.tsx';
import { showToast } from '../ui/toast.tsx';

export function DeleteAccountScreen({ navigation }: ScreenProps<'deleteAccount'>) {
  const proof = useProof();
  return (
    <Screen>
      <Header title={strings.settingsPages.deletion} onBack={() => navigation.goBack()} />
      {proof.value !== undefined ? (
        <DeleteForm proof={proof.value} />
      ) : proof.errorText === undefined ? (
        <Spinner />
      ) : (
        <EmptyState title={strings.deleteNeedsServer} text={proof.errorText}>
          <Button label={strings.tryAgain} onPress={proof.reload} />
        </EmptyState>
      )}
    </Screen>
  );
}

function DeleteForm({ proof }: { proof: Proof }) {
  const { url } = useSession();
  const { auth, signOut } = useAccountActions();
  const { userId } = useMe();
  const canErase = useHasFeature()('eraseMessages');
  const [password, setPassword] = useState('');
  const [erases, setErases] = useState(false);
  const { run, isBusy, error } = useAction((thrown) =>
    thrown instanceof ClientError && thrown.reason === 'LOGIN_FAILED'
      ? strings.wrongPassword
      : describeSignInError(thrown),
  );
  const remove = async (): Promise<void> => {
    const request = { password, messages: erases ? 'delete' : 'keep' } as const;
    if (proof === 'provider') {
      // The new session stays in memory, because the user may choose another account at the provider.
      const fresh = createAuth({ url });
      const user = await signInWithProvider(fresh, url);
      if (user === undefined) return;
      try {
        if (user.userId !== userId) throw new Error(strings.wrongProviderAccount);
        await fresh.deleteAccount(request);
      } catch (thrown) {
        await fresh.signOut();
        throw thrown;
      }
    } else await auth.deleteAccount(request);
    showToast(strings.accountDeleted);
    signOut();
  };
  return (
    <Form>
      <Label>{strings.deleteAccountWarning}</Label>
      <Label color="muted">{strings.exportFirst}</Label>
      {canErase && (
        <View style={{ marginHorizontal: -20 }}>
          <SwitchRow
            title={strings.deleteMyMessages}
            detail={strings.deleteMyMessagesNote}
            value={erases}
            onChange={setErases}
          />
        </View>
      )}
      {proof === 'provider' && <Label color="muted">{strings.confirmWithProvider}</Label>}
      {proof === 'password' && (
        <Field
          label={strings.password}
          autoComplete="current-password"
          secureTextEntry
          value={password}
          onChangeText={setPassword}
        />
      )}
      <ErrorText text={error} />
      <Button
        label={strings.deleteAccountPermanently}
        kind="danger"
        isBusy={isBusy}
        onPress={() => run(remove)}
      />
    </Form>
  );
}
