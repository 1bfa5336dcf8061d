/** A row of filters, of which one is selected. */
import { Pressable, StyleSheet, View } from 'react-native';
import { Label } from './controls.tsx';
import { useColors } from './theme.ts';

interface ChipsProps<Value> {
  readonly label: string;
  readonly choices: readonly (readonly [value: Value, label: string])[];
  readonly value: Value;
  readonly onChange: (value: Value) => void;
}

export function Chips<Value extends string>({
  label,
  choices,
  value,
  onChange,
}: ChipsProps<Value>) {
  const colors = useColors();
  return (
    <View role="radiogroup" aria-label={label} style={styles.chips}>
      {choices.map(([name, text]) => (
        <Pressable
          key={name}
          role="radio"
          aria-checked={name === value}
          hitSlop={6}
          onPress={() => onChange(name)}
          style={[styles.chip, { backgroundColor: name === value ? colors.accent : colors.field }]}
        >
          <Label size="small" color={name === value ? 'onAccent' : 'muted'} style={styles.bold}>
            {text}
          </Label>
        </Pressable>
      ))}
    </View>
  );
}

const styles = StyleSheet.create({
  chips: {
    flexDirection: 'row',
    flexWrap: 'wrap',
    gap: 8,
    paddingHorizontal: 16,
    paddingVertical: 6,
  },
  chip: { paddingHorizontal: 14, paddingVertical: 7, borderRadius: 16 },
  bold: { fontWeight: '600' },
});
