/** The picture, name and details at the top of a person's or group's screen. */
import type { ComponentProps } from 'react';
import { View } from 'react-native';
import { Avatar } from './avatar.tsx';
import { Label } from '../ui/controls.tsx';

type HeroProps = ComponentProps<typeof Avatar> & {
  title: string;
  lines: readonly (string | undefined)[];
};

export function Hero({ title, lines, ...avatar }: HeroProps) {
  return (
    <View style={{ alignItems: 'center', gap: 4, padding: 20 }}>
      <Avatar {...avatar} size={96} />
      <Label size="large" style={{ marginTop: 8, textAlign: 'center' }}>
        {title}
      </Label>
      {lines.filter(Boolean).map((line, index) => (
        <Label key={index} selectable color="muted" style={{ textAlign: 'center' }}>
          {line}
        </Label>
      ))}
    </View>
  );
}
