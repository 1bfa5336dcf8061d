/** The layout elements that all screens share. */
import { useConnection } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import {
  ActivityIndicator,
  KeyboardAvoidingView,
  Pressable,
  ScrollView,
  StyleSheet,
  View,
} from 'react-native';
import { SafeAreaView } from 'react-native-safe-area-context';
import { IconButton, Label } from './controls.tsx';
import { useColors } from './theme.ts';
import { strings } from '../i18n/strings.ts';

interface HeaderProps {
  readonly title: string;
  readonly subtitle?: string;
  readonly avatar?: ReactNode;
  readonly onBack?: () => void;
  /** Makes the avatar and the title a button. */
  readonly onPress?: () => void;
  readonly children?: ReactNode;
}

/** Android draws edge to edge and does not resize the window for the keyboard, so both platforms need padding. */
export function Screen({ children }: { children: ReactNode }) {
  return (
    <SafeAreaView role="main" style={{ flex: 1, backgroundColor: useColors().surface }}>
      <KeyboardAvoidingView behavior="padding" style={{ flex: 1 }}>
        {children}
      </KeyboardAvoidingView>
    </SafeAreaView>
  );
}

export function Header({ title, subtitle = '', avatar, onBack, onPress, children }: HeaderProps) {
  const { phase, slow, saved, unavailable } = useConnection();
  const Title = onPress ? Pressable : View;
  const isDisconnected = phase === 'offline' || (phase === 'connecting' && slow);
  return (
    <>
      <View style={[styles.header, { borderColor: useColors().border }]}>
        {onBack && <IconButton icon="back" label={strings.back} onPress={onBack} />}
        <Title {...(onPress && { role: 'button', onPress })} style={styles.title}>
          {avatar}
          <View style={{ flex: 1, paddingHorizontal: 10 }}>
            <Label
              role="heading"
              aria-level={1}
              size={onBack ? 'title' : 'large'}
              numberOfLines={1}
            >
              {title}
            </Label>
            {subtitle !== '' && (
              <Label size="small" color="muted" numberOfLines={1}>
                {subtitle}
              </Label>
            )}
          </View>
        </Title>
        {children}
      </View>
      {isDisconnected && <Banner text={strings.offline} />}
      {unavailable && <Banner text={strings.partlyUnavailable} />}
      {!saved && <Banner text={strings.storageFailed} />}
    </>
  );
}

export function Banner({ text }: { text: string }) {
  return (
    <Label
      role="alert"
      size="small"
      color="warning"
      style={[styles.banner, { backgroundColor: useColors().highlight }]}
    >
      {text}
    </Label>
  );
}

export function EmptyState({
  title,
  text,
  children,
}: {
  title: string;
  text: string;
  children?: ReactNode;
}) {
  return (
    <View style={styles.empty}>
      <Label role="heading" aria-level={1} size="title" style={{ textAlign: 'center' }}>
        {title}
      </Label>
      <Label color="muted" style={{ textAlign: 'center' }}>
        {text}
      </Label>
      {children}
    </View>
  );
}

export function Note({ text }: { text: string }) {
  return text === '' ? null : (
    <Label size="small" color="muted" style={{ padding: 20, textAlign: 'center' }}>
      {text}
    </Label>
  );
}

export function Spinner() {
  return (
    <ActivityIndicator
      aria-label={strings.loading}
      color={useColors().accent}
      style={styles.empty}
    />
  );
}

/** The scrolling body of a form. */
export function Form({ children }: { children: ReactNode }) {
  return (
    <ScrollView keyboardShouldPersistTaps="handled" contentContainerStyle={styles.form}>
      {children}
    </ScrollView>
  );
}

export function ErrorText({ text }: { text: string | undefined }) {
  return text === undefined ? null : (
    <Label role="alert" accessibilityLiveRegion="polite" color="danger">
      {text}
    </Label>
  );
}

const styles = StyleSheet.create({
  header: {
    flexDirection: 'row',
    alignItems: 'center',
    minHeight: 60,
    paddingHorizontal: 6,
    borderBottomWidth: StyleSheet.hairlineWidth,
  },
  title: { flex: 1, flexDirection: 'row', alignItems: 'center', minHeight: 44 },
  banner: { padding: 8, textAlign: 'center' },
  empty: { flex: 1, alignItems: 'center', justifyContent: 'center', padding: 32, gap: 8 },
  form: { padding: 20, gap: 16, width: '100%', maxWidth: 520, alignSelf: 'center' },
});
