/** A count or a mark in a pill. */
import { StyleSheet, View } from 'react-native';
import { Label } from './controls.tsx';
import { Icon, type IconName } from './icon.tsx';
import { type Color, useColors } from './theme.ts';

interface BadgeProps {
  readonly text: string;
  /** Replaces the text for screen readers. */
  readonly label: string;
  readonly icon?: IconName | undefined;
  readonly color?: Color;
}

export function Badge({ text, label, icon, color = 'accent' }: BadgeProps) {
  return (
    <View
      role="img"
      aria-label={label}
      style={[styles.badge, { backgroundColor: useColors()[color] }]}
    >
      {icon && <Icon name={icon} color="onAccent" size={14} />}
      <Label size="small" color="onAccent" style={{ fontWeight: '600' }}>
        {text}
      </Label>
    </View>
  );
}

export function formatCount(count: number): string {
  return count > 99 ? '99+' : String(count || '');
}

const styles = StyleSheet.create({
  badge: {
    flexDirection: 'row',
    gap: 3,
    minWidth: 22,
    minHeight: 22,
    paddingHorizontal: 6,
    borderRadius: 999,
    alignItems: 'center',
    justifyContent: 'center',
  },
});
