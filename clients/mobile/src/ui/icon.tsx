import { Path, Svg } from 'react-native-svg';
import { type Color, useColors } from './theme.ts';
import { I18nManager } from 'react-native';

const CIRCLE = 'M12 3a9 9 0 1 0 0 18a9 9 0 1 0 0-18';
const PATHS = {
  alert: `${CIRCLE}M12 7.5v5.5M12 16.4v.1`,
  back: 'M15 5l-7 7l7 7',
  chat: 'M7 4h10a4 4 0 0 1 4 4v5a4 4 0 0 1-4 4h-5l-5 4v-4a4 4 0 0 1-4-4V8a4 4 0 0 1 4-4z',
  check: 'M5 13l4 4L19 7',
  checks: 'M2 13l4 4L16 7M12 17L22 7',
  clock: `${CIRCLE}M12 7v5l3 2`,
  close: 'M6 6l12 12M18 6L6 18',
  compose: 'M11 4H7a3 3 0 0 0-3 3v10a3 3 0 0 0 3 3h10a3 3 0 0 0 3-3v-4M10 14l1-4l7-7l3 3l-7 7z',
  down: 'M5 9l7 7l7-7',
  photo:
    'M6 4h12a3 3 0 0 1 3 3v10a3 3 0 0 1-3 3H6a3 3 0 0 1-3-3V7a3 3 0 0 1 3-3zM3 16l5-5l9 9M14 16l3-3l4 4M15.5 8.5h.1',
  send: 'M12 19V5M6 11l6-6l6 6',
  settings: 'M4 7h16M4 17h16M15 4v6M9 14v6',
};

export type IconName = keyof typeof PATHS;

export function Icon({ name, color, size = 24 }: { name: IconName; color: Color; size?: number }) {
  const scaleX = I18nManager.isRTL && (name === 'back' || name === 'send') ? -1 : 1;
  return (
    <Svg style={{ transform: [{ scaleX }] }} width={size} height={size} viewBox="0 0 24 24">
      <Path
        d={PATHS[name]}
        fill="none"
        stroke={useColors()[color]}
        strokeWidth={2}
        strokeLinecap="round"
        strokeLinejoin="round"
      />
    </Svg>
  );
}
