import { StyleSheet, TextInput } from 'react-native';
import { useColors } from './theme.ts';

interface SearchFieldProps {
  readonly label: string;
  readonly autoFocus?: boolean;
  readonly value: string;
  readonly onChange: (text: string) => void;
}

export function SearchField({ label, value, autoFocus = false, onChange }: SearchFieldProps) {
  const { text, muted, field } = useColors();
  return (
    <TextInput
      aria-label={label}
      placeholder={label}
      placeholderTextColor={muted}
      autoCapitalize="none"
      autoCorrect={false}
      autoFocus={autoFocus}
      clearButtonMode="always"
      enterKeyHint="search"
      maxLength={100}
      value={value}
      onChangeText={onChange}
      style={[styles.field, { color: text, backgroundColor: field }]}
    />
  );
}

const styles = StyleSheet.create({
  field: {
    minHeight: 44,
    marginHorizontal: 16,
    marginVertical: 8,
    paddingHorizontal: 14,
    borderRadius: 12,
    fontSize: 16,
  },
});
