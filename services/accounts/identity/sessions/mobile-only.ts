/** Decides whether a user can be reached only in the mobile app, which cannot answer calls. */
import type { DeviceRow } from '../ports.ts';

interface SessionUse {
  readonly deviceId: string;
  readonly platform: string;
  readonly lastSeenTimeMs: number;
}

const APP_PLATFORMS: ReadonlySet<string> = new Set(['ios', 'android']);
/** A browser's session can outlast its last use by more than a year. */
const UNUSED_AFTER_MS = 7 * 24 * 3_600_000;

/** Another client counts if it was used recently, or if a push notification can wake it. */
export function isMobileOnly(
  sessions: readonly SessionUse[],
  devices: readonly Pick<DeviceRow, 'deviceId' | 'push'>[],
  nowMs: number,
): boolean {
  const isApp = ({ platform }: SessionUse): boolean => APP_PLATFORMS.has(platform);
  const isReachable = ({ deviceId, lastSeenTimeMs }: SessionUse): boolean =>
    nowMs - lastSeenTimeMs < UNUSED_AFTER_MS ||
    devices.some((device) => device.deviceId === deviceId && device.push !== undefined);
  return sessions.some(isApp) && sessions.every((each) => isApp(each) || !isReachable(each));
}
