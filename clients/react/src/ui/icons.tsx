/**
 * Line icons (20 px on a 24-unit grid) and message check marks. All icons are decorative, because the accompanying text
 * provides the labels.
 */
import type { ReactNode } from 'react';

const PATHS = {
  plus: 'M12 5v14M5 12h14',
  close: 'M6 6l12 12M18 6L6 18',
  back: 'M15 5l-7 7 7 7',
  next: 'M9 5l7 7-7 7',
  down: 'M12 5v14M6 13l6 6 6-6',
  find: 'M17.5 11a6.5 6.5 0 1 1-13 0 6.5 6.5 0 0 1 13 0zM16 16l4.5 4.5',
  info: 'M20.5 12a8.5 8.5 0 1 1-17 0 8.5 8.5 0 0 1 17 0zM12 11v5M12 8v.01',
  send: 'M12 19V5M6 11l6-6 6 6',
  write: 'M4 20l1-4L16 5l3 3L8 19zM14 7l3 3',
  edit: 'M4 20l1-4L16 5l3 3L8 19zM14 7l3 3',
  reply: 'M9.5 6L4 11.5l5.5 5.5M4.5 11.5H14c3.5 0 6 2 6 6',
  forward: 'M14.5 6l5.5 5.5-5.5 5.5M19.5 11.5H10c-3.5 0-6 2-6 6',
  trash: 'M5 7h14M10 7V4.5h4V7M7 7l.8 12.5h8.4L17 7M10 11v5M14 11v5',
  copy: 'M9 9h10v10H9zM5 15V5h10',
  more: 'M6 12v.01M12 12v.01M18 12v.01',
  check: 'M5 12.5l4.5 4.5L19 7.5',
  muted: 'M6 10v4h3l4 3.5v-11L9 10zM17 9.5l4 5M21 9.5l-4 5',
  sound: 'M6 10v4h3l4 3.5v-11L9 10zM16.5 9.5c1.3 1.5 1.3 3.5 0 5M19 7.5c2.4 2.7 2.4 6.3 0 9',
  pin: 'M9 4h6l-1 6 3 3H7l3-3zM12 13v7',
  star: 'M12 4l2.5 5 5.5 1-4 4 1 5.5-5-2.5-5 2.5 1-5.5-4-4 5.5-1z',
  archive: 'M4 5h16v4H4zM5.5 9v10h13V9M10 13h4',
  unread: 'M4 6h16v11h-9l-4 3.5V17H4zM12 11.5v.01',
  play: 'M8 5.5v13l11-6.5z',
  pause: 'M8.5 6v12M15.5 6v12',
  mic: 'M12 4a2.5 2.5 0 0 0-2.5 2.5v5a2.5 2.5 0 0 0 5 0v-5A2.5 2.5 0 0 0 12 4zM6.5 11.5a5.5 5.5 0 0 0 11 0M12 17v3.5',
  camera: 'M4 8h3.5L9 5.5h6L16.5 8H20v11H4zM15.5 13a3.5 3.5 0 1 1-7 0 3.5 3.5 0 0 1 7 0z',
  phone:
    'M5.5 4H9l1.5 4.5-2.2 1.7a12 12 0 0 0 5.5 5.5l1.7-2.2L20 15v3.5q0 1.5-2 1.5A15 15 0 0 1 4 6q0-2 1.5-2z',
  video: 'M5 6h9q2 0 2 2v8q0 2-2 2H5q-2 0-2-2V8q0-2 2-2zM16 11l5-3v8l-5-3',
  expand: 'M14 5h5v5M19 5l-5.5 5.5M10 19H5v-5M5 19l5.5-5.5',
  screen: 'M3 5h18v12H3zM8 20h8M12 14V8M9 11l3-3 3 3',
  file: 'M6 3.5h8l4 4v13H6zM13.5 4v4h4',
  format: 'M3 18L8 6l5 12M4.7 14h6.6M21 11.5V18M21 15a3 3 0 1 1-6 0 3 3 0 0 1 6 0z',
  lines: 'M4 6h16M4 12h16M4 18h9',
  poll: 'M5 6h9M5 12h14M5 18h6',
  smile:
    'M20.5 12a8.5 8.5 0 1 1-17 0 8.5 8.5 0 0 1 17 0zM8.5 14c1 1.6 2.2 2.3 3.5 2.3s2.5-.7 3.5-2.3M9 9.5v.01M15 9.5v.01',
  person: 'M15.5 8a3.5 3.5 0 1 1-7 0 3.5 3.5 0 0 1 7 0zM5 20c.6-3.6 3.4-5.5 7-5.5s6.4 1.9 7 5.5',
  block: 'M20.5 12a8.5 8.5 0 1 1-17 0 8.5 8.5 0 0 1 17 0zM6 6l12 12',
  report: 'M6 21V4h11l-2 4 2 4H6',
  bot: 'M6 9h12v9.5H6zM12 9V5.5M12 5v.01M9.5 13v.01M14.5 13v.01M3.5 12v3M20.5 12v3',
  link: 'M10 14a4 4 0 0 0 6 .5l3-3a4 4 0 0 0-5.7-5.6l-1.3 1.3M14 10a4 4 0 0 0-6-.5l-3 3a4 4 0 0 0 5.7 5.6l1.3-1.3',
  settings:
    'M4 8h9M17 8h3M4 16h3M11 16h9M17 8a2 2 0 1 1-4 0 2 2 0 0 1 4 0zM11 16a2 2 0 1 1-4 0 2 2 0 0 1 4 0z',
  lock: 'M6 11h12v8.5H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3',
  unlocked: 'M6 11h12v8.5H6zM8.5 11V7a3.5 3.5 0 0 1 6.7-1.4',
  key: 'M12 9a4 4 0 1 1-8 0 4 4 0 0 1 8 0zM11 11.5l8.5 8M16 16.5l2.5-2.5',
  hourglass: 'M7 4h10M7 20h10M8.5 4v3L12 12l3.5-5V4M8.5 20v-3L12 12l3.5 5v3',
  chat: 'M4 5h16v12h-9l-4 3.5V17H4z',
  hash: 'M10 4L8 20M16 4l-2 16M5 9h15M4 15h15',
  thread: 'M3 4h14v10H9l-3 3v-3H3zM20.5 9v9H18v3l-3-3h-4',
  bell: 'M6.5 10a5.5 5.5 0 0 1 11 0v4l2 3h-15l2-3zM10 20h4',
  folder: 'M3.5 5.5h6l2 2.5h9v11h-17z',
  gear: 'M10 3h4l.6 2.7 1.6.9 2.6-.8 2 3.4-2 1.9v1.8l2 1.9-2 3.4-2.6-.8-1.6.9L14 21h-4l-.6-2.7-1.6-.9-2.6.8-2-3.4 2-1.9v-1.8l-2-1.9 2-3.4 2.6.8 1.6-.9zM15 12a3 3 0 1 1-6 0 3 3 0 0 1 6 0z',
  bookmark: 'M6.5 4h11v16L12 16l-5.5 4z',
  clock: 'M20.5 12a8.5 8.5 0 1 1-17 0 8.5 8.5 0 0 1 17 0zM12 7.5V12l3 2',
  seen: 'M2.5 12.5l4 4L14 8M11.5 15.5l1 1L21 8',
} as const;

export type IconName = keyof typeof PATHS;

/** Screens that load on demand can pass their own `path`, which keeps it out of the first load. */
type IconProps = { size?: number } & (
  | { name: IconName; path?: never }
  | { name?: never; path: string }
);

export function Icon({ name, path, size = 20 }: IconProps): ReactNode {
  return (
    <svg
      width={size}
      height={size}
      viewBox="0 0 24 24"
      fill="none"
      stroke="currentColor"
      strokeWidth={name === 'more' ? 2.6 : 1.8}
      strokeLinecap="round"
      strokeLinejoin="round"
      aria-hidden="true"
      focusable="false"
      data-icon={name}
    >
      <path d={name === undefined ? path : PATHS[name]} />
    </svg>
  );
}

type TickName = 'SENDING' | 'SENT' | 'STORED' | 'DELIVERED' | 'READ' | 'FAILED';

/** Uses a fixed 18 × 12 box for every state, so that a state change never shifts the row's layout. */
export function Tick({ is }: { is: TickName }): ReactNode {
  return (
    <svg className={`tick tick-${is.toLowerCase()}`} viewBox="0 0 18 12" aria-hidden="true">
      {renderTick(is)}
    </svg>
  );
}

function renderTick(is: TickName): ReactNode {
  switch (is) {
    case 'SENDING':
      return (
        <>
          <circle cx="6.5" cy="6" r="4.6" />
          <path d="M6.5 3.4V6l1.8 1.2" />
        </>
      );
    case 'SENT':
    case 'STORED':
      return <path d="M1.5 6.5l3.2 3.2L11 3" />;
    case 'DELIVERED':
    case 'READ':
      return <path d="M1.5 6.5l3.2 3.2L11 3M8.3 9.2l.6.5L15.5 3" />;
    case 'FAILED':
      return <path d="M6.5 2.2v4.6M6.5 9.7v.01" />;
  }
}
