/** The frame of each screen that comes before the sign-in. */
import type { Action } from '@parley/sdk/internal';
import { type ReactNode, useEffect } from 'react';
import { BackHandler, Platform, StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Button, IconButton, Label } from '../ui/controls.tsx';
import { Icon } from '../ui/icon.tsx';
import { ErrorText, Form, Screen } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';

interface StepProps {
  readonly title: string;
  /** The server that receives what the user enters. */
  readonly url?: string;
  readonly hint?: string | undefined;
  readonly action?: Action<string>;
  readonly submit: string;
  readonly onSubmit: () => void;
  readonly onBack?: (() => void) | undefined;
  readonly children?: ReactNode;
  readonly footer?: ReactNode;
}

export function Step({ title, url, hint, action, onBack, ...props }: StepProps) {
  const { accent } = useColors();
  const isBusy = action?.isBusy === true;
  // A request in progress may still sign the user in.
  const goBack = (): boolean => {
    if (!isBusy) onBack?.();
    return onBack !== undefined;
  };
  useEffect(() => {
    if (Platform.OS !== 'android') return undefined;
    const subscription = BackHandler.addEventListener('hardwareBackPress', goBack);
    return () => subscription.remove();
  });
  return (
    <Screen>
      <View style={styles.bar}>
        {onBack && <IconButton icon="back" label={strings.back} onPress={goBack} />}
      </View>
      <Form>
        <View style={styles.heading}>
          <View style={[styles.logo, { backgroundColor: accent }]}>
            <Icon name="chat" color="onAccent" size={38} />
          </View>
          <Label role="heading" aria-level={1} size="large" style={styles.centered}>
            {title}
          </Label>
          {url !== undefined && <ServerName url={url} />}
          {hint !== undefined && (
            <Label color="muted" style={styles.centered}>
              {hint}
            </Label>
          )}
        </View>
        {props.children}
        <ErrorText text={action?.error} />
        <Button label={props.submit} kind="primary" isBusy={isBusy} onPress={props.onSubmit} />
        {props.footer}
      </Form>
    </Screen>
  );
}

function ServerName({ url }: { url: string }) {
  const isPlain = url.startsWith('http:');
  return (
    <Label color={isPlain ? 'warning' : 'accent'} style={styles.centered}>
      {isPlain ? strings.notEncrypted(url) : new URL(url).host}
    </Label>
  );
}

const styles = StyleSheet.create({
  bar: { minHeight: 52, justifyContent: 'center', alignItems: 'flex-start', paddingHorizontal: 6 },
  heading: { alignItems: 'center', gap: 8, marginBottom: 8 },
  logo: { padding: 18, marginBottom: 8, borderRadius: 22 },
  centered: { textAlign: 'center' },
});
