import { Path, Svg } from 'react-native-svg';
import { type Color, useColors } from './theme.ts';
import { isMirrored } from './direction.ts';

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
  archive: 'M3 5h18v4H3zM5 9v10h14V9M10 13h4',
  bell: 'M6 17v-6a6 6 0 0 1 12 0v6l1.5 1.5h-15zM10 21h4',
  bellOff: 'M6 17v-6a6 6 0 0 1 12 0v6l1.5 1.5h-15zM10 21h4M3 3l18 18',
  block: `${CIRCLE}M5.6 5.6l12.8 12.8`,
  camera:
    'M5 7h2.5L9 4.5h6L16.5 7H19a2 2 0 0 1 2 2v9a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V9a2 2 0 0 1 2-2zM12 9.5a3.5 3.5 0 1 0 0 7a3.5 3.5 0 1 0 0-7',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  device: 'M8 3h8a2 2 0 0 1 2 2v14a2 2 0 0 1-2 2H8a2 2 0 0 1-2-2V5a2 2 0 0 1 2-2zM11 18h2',
  download: 'M12 4v11M7 11l5 5l5-5M5 20h14',
  edit: 'M4 20l1-5L16 4l4 4L9 19z',
  file: 'M6 3h8l5 5v13H6zM14 3v5h5',
  flag: 'M5 21V4h13l-2.5 4.5L18 13H5',
  forward: 'M9 5l7 7l-7 7',
  group:
    'M9 5a3.5 3.5 0 1 0 0 7a3.5 3.5 0 1 0 0-7M2.5 20a6.5 5.5 0 0 1 13 0M16 5.3a3.5 3.5 0 0 1 0 6.4M18 15a5.5 5.5 0 0 1 3.5 5',
  hash: 'M10 4L8 20M16 4l-2 16M4.5 9H20M4 15h15.5',
  invite: 'M10 4a4 4 0 1 0 0 8a4 4 0 1 0 0-8M2.5 21a7.5 6 0 0 1 15 0M19.5 8v6M16.5 11h6',
  key: 'M8 12a4 4 0 1 0 0 8a4 4 0 1 0 0-8M11 13l9-9M16 8l3 3',
  leave: 'M10 4H5v16h5M10 12h10M16 8l4 4l-4 4',
  link: 'M10 14l4-4M11 7l1.5-1.5a4.2 4.2 0 0 1 6 6L17 13M13 17l-1.5 1.5a4.2 4.2 0 0 1-6-6L7 11',
  lock: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4',
  unlocked: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 7.7-1.5',
  microphone: 'M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 18v3',
  pause: 'M8 5v14M16 5v14',
  person: 'M12 4a4 4 0 1 0 0 8a4 4 0 1 0 0-8M4.5 21a7.5 6 0 0 1 15 0',
  pin: 'M9 3h6l-1 7l4 4H6l4-4zM12 14v7',
  play: 'M8 5v14l11-7z',
  plus: 'M12 5v14M5 12h14',
  reply: 'M9 5l-6 6l6 6M3 11h11a7 7 0 0 1 7 7v1',
  redirect: 'M15 5l6 6l-6 6M21 11H10a7 7 0 0 0-7 7v1',
  scan: 'M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5M8 12h8',
  search: 'M10.5 4a6.5 6.5 0 1 0 0 13a6.5 6.5 0 1 0 0-13M15.5 15.5L20 20',
  share: 'M12 15V3M8 7l4-4l4 4M5 12v9h14v-9',
  shield: 'M12 3l8 3v6c0 4.5-3.5 8-8 9c-4.5-1-8-4.5-8-9V6zM8.5 12l2.5 2.5l4.5-5',
  sideways: 'M3 12h18M7 8l-4 4l4 4M17 8l4 4l-4 4',
  stop: 'M7 7h10v10H7z',
  thread: 'M3 4h14v10H9l-3 3v-3H3zM20.5 9v9H18v3l-3-3h-4',
  timer: 'M12 6a7.5 7.5 0 1 0 0 15a7.5 7.5 0 1 0 0-15M12 10v3.5l2 2M9.5 2.5h5',
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 14h10l1-14M10 11v6M14 11v6',
  video: 'M3 6h13v12H3zM16 10.5L21 7v10l-5-3.5',
  settings:
    'M10.4 5.2L10.5 2.6L13.5 2.6L13.6 5.2L15.7 6.1L17.6 4.3L19.7 6.4L17.9 8.3L18.8 10.4L21.4 10.5L21.4 13.5L18.8 13.6L17.9 15.7L19.7 17.6L17.6 19.7L15.7 17.9L13.6 18.8L13.5 21.4L10.5 21.4L10.4 18.8L8.3 17.9L6.4 19.7L4.3 17.6L6.1 15.7L5.2 13.6L2.6 13.5L2.6 10.5L5.2 10.4L6.1 8.3L4.3 6.4L6.4 4.3L8.3 6.1zM12 9.3a2.7 2.7 0 1 0 0 5.4a2.7 2.7 0 1 0 0-5.4',
};

export type IconName = keyof typeof PATHS;

const MIRRORED: ReadonlySet<IconName> = new Set(['back', 'forward', 'leave', 'redirect', 'reply']);

export function Icon({ name, color, size = 24 }: { name: IconName; color: Color; size?: number }) {
  const stroke = useColors()[color];
  const scaleX = isMirrored && MIRRORED.has(name) ? -1 : 1;
  return (
    <Svg style={{ transform: [{ scaleX }] }} width={size} height={size} viewBox="0 0 24 24">
      <Path
        d={PATHS[name]}
        fill={name === 'play' || name === 'stop' ? stroke : 'none'}
        stroke={stroke}
        strokeWidth={2}
        strokeLinecap="round"
        strokeLinejoin="round"
      />
    </Svg>
  );
}
