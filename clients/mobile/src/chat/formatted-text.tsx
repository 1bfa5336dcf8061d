/** Renders a message's text with its inline formatting and links. */
import type { Entity, Text as MessageText } from '@parley/sdk';
import { Platform, Text, type TextStyle } from 'react-native';
import { language } from '../i18n/strings.ts';
import { Label, openLink } from '../ui/controls.tsx';
import { useColors } from '../ui/theme.ts';
import { isolateRuns, splitRuns } from './text-runs.ts';

const MONOSPACE = { fontFamily: Platform.OS === 'ios' ? 'Menlo' : 'monospace', fontSize: 14 };
const STYLES = new Map<string, TextStyle>([
  ['bold', { fontWeight: '700' }],
  ['mention', { fontWeight: '600' }],
  ['mention_group', { fontWeight: '600' }],
  ['channel', {}],
  ['italic', { fontStyle: 'italic' }],
  ['quote', { fontStyle: 'italic' }],
  ['strike', { textDecorationLine: 'line-through' }],
  ['link', { textDecorationLine: 'underline' }],
  ['code', MONOSPACE],
  ['pre', MONOSPACE],
]);

export function FormattedText({ body, entities = [] }: MessageText) {
  const { accent } = useColors();
  const runs = isolateRuns(splitRuns({ body, entities }, STYLES), language);
  return (
    <Label style={{ flexShrink: 1 }}>
      {runs.map(({ text, entities: active }, index) => {
        const link = active.find(({ type }) => type === 'link');
        return (
          <Text
            key={index}
            style={[active.map(({ type }) => STYLES.get(type)), link && { color: accent }]}
            {...(link && {
              role: 'link',
              onPress: () => openLink(link.url || body.slice(...getRange(link))),
            })}
          >
            {text}
          </Text>
        );
      })}
    </Label>
  );
}

function getRange({ offset = 0, length = 0 }: Entity): [number, number] {
  return [offset, offset + length];
}
