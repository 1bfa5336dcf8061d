import { View } from 'react-native';
import { useColors } from '../ui/theme.ts';

export function Progress({ label, done }: { label: string; done: number }) {
  const { accent, border } = useColors();
  const percent = Math.round(done * 100);
  return (
    <View
      accessible
      role="progressbar"
      aria-label={label}
      aria-valuemin={0}
      aria-valuemax={100}
      aria-valuenow={percent}
      style={{ height: 4, marginVertical: 4, borderRadius: 2, backgroundColor: border }}
    >
      <View style={{ width: `${percent}%`, height: 4, borderRadius: 2, backgroundColor: accent }} />
    </View>
  );
}
