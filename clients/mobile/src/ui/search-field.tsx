import { StyleSheet, TextInput, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { IconButton } from './controls.tsx';
import { useColors } from './theme.ts';

const TEXT_MAX = 100;

interface SearchFieldProps {
  readonly label: string;
  readonly autoFocus?: boolean;
  readonly value: string;
  /** Sees the text before it is shortened, and returns true to keep it out of the field. */
  readonly divert?: (text: string) => boolean;
  readonly onChange: (text: string) => void;
}

export function SearchField({
  label,
  value,
  autoFocus = false,
  divert,
  onChange,
}: SearchFieldProps) {
  const { text, muted, field } = useColors();
  return (
    <View style={styles.box}>
      <TextInput
        aria-label={label}
        placeholder={label}
        placeholderTextColor={muted}
        autoCapitalize="none"
        autoCorrect={false}
        autoFocus={autoFocus}
        enterKeyHint="search"
        value={value}
        onChangeText={(next) => {
          if (!divert?.(next)) onChange(next.slice(0, TEXT_MAX));
        }}
        style={[styles.field, { color: text, backgroundColor: field }]}
      />
      {value !== '' && (
        <View style={styles.clear}>
          <IconButton icon="close" label={strings.clearSearch} onPress={() => onChange('')} />
        </View>
      )}
    </View>
  );
}

const styles = StyleSheet.create({
  box: { justifyContent: 'center', marginHorizontal: 16, marginVertical: 8 },
  field: { minHeight: 44, paddingStart: 14, paddingEnd: 44, borderRadius: 12, fontSize: 16 },
  clear: { position: 'absolute', end: 0 },
});
