/** Edits what other people see. */
import { useHasFeature } from '@parley/sdk/internal';
import { useClient, useMe } from '@parley/sdk/react';
import { useState } from 'react';
import { type TextInputProps, View } from 'react-native';
import { PROFILE_TEXT_MAX } from '@parley/sdk/portable/limits';
import { Avatar, getName } from '../account/avatar.tsx';
import { strings } from '../i18n/strings.ts';
import { describeSignInError } from '../joining/sign-in-errors.ts';
import { usePicturePicker } from '../media/picture-picker.tsx';
import type { ScreenProps } from '../routes.ts';
import { Button, Field } from '../ui/controls.tsx';
import { useAction } from '../ui/errors.ts';
import { ErrorText, Form, Header, Screen } from '../ui/screen.tsx';
import { showToast } from '../ui/toast.tsx';

type Name = 'displayName' | 'title' | 'statusText' | 'username';

export function ProfileScreen({ navigation }: ScreenProps<'profile'>) {
  const client = useClient();
  const me = useMe();
  const hasMedia = useHasFeature()('media');
  const [typed, setTyped] = useState<Partial<Record<Name, string>>>({});
  const { run, isBusy, error } = useAction(describeSignInError);
  const picker = usePicturePicker((pictureMediaId) => client.me.update({ pictureMediaId }));
  const save = async (): Promise<void> => {
    const changes = (Object.entries(typed) as [Name, string][])
      .map(
        ([name, text]) => [name, (name === 'username' ? text.toLowerCase() : text).trim()] as const,
      )
      .filter(([name, text]) => text !== (me[name] ?? ''));
    if (changes.length > 0) await client.me.update(Object.fromEntries(changes));
    showToast(strings.profileSaved);
    if (navigation.isFocused()) navigation.goBack();
  };
  const field = (name: Name, label: string, more: TextInputProps & { note?: string }) => (
    <Field
      label={label}
      maxLength={PROFILE_TEXT_MAX}
      value={typed[name] ?? me[name] ?? ''}
      onChangeText={(text) => setTyped((now) => ({ ...now, [name]: text }))}
      {...more}
    />
  );
  const prose = { autoCapitalize: 'sentences', autoCorrect: true } as const;
  return (
    <Screen>
      <Header title={strings.profile.edit} onBack={() => navigation.goBack()} />
      <Form>
        <View style={{ alignItems: 'center' }}>
          <Avatar id={me.userId} name={getName(me)} picture={me.pictureMediaId} size={104} />
          {hasMedia && (
            <Button
              label={strings.changePhoto}
              isBusy={picker.isBusy}
              onPress={() => picker.open()}
            />
          )}
          {me.pictureMediaId ? (
            <Button
              label={strings.removePicture}
              onPress={() => run(() => client.me.update({ pictureMediaId: '' }), 'photo')}
            />
          ) : null}
        </View>
        {picker.element}
        {field('displayName', strings.yourName, { autoComplete: 'name', autoCapitalize: 'words' })}
        {field('statusText', strings.profileStatus, prose)}
        {field('title', strings.profile.title, {
          ...prose,
          placeholder: strings.profile.titleHint,
        })}
        {me.kind !== 'guest' &&
          field('username', strings.username, { note: strings.newUsernameNote })}
        <ErrorText text={error} />
        <Button label={strings.save} kind="primary" isBusy={isBusy} onPress={() => run(save)} />
      </Form>
    </Screen>
  );
}
