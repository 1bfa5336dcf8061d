/** The notification permission, the push token and taps. The system displays nothing. */
import { Platform } from 'react-native';
import { deviceState, getDevice, listen } from '../device.ts';
import { getPermission, requestPermission } from '../permissions.ts';

export const notifications = deviceState('notifications', () => ({
  lastResponse: null as object | null,
  badge: 0,
}));

/** Also works while the app is closed. */
export function tapNotification(data: object): void {
  const request =
    Platform.OS === 'ios'
      ? { content: { data: null }, trigger: { type: 'push', payload: data } }
      : { content: { data }, trigger: { type: 'push' } };
  notifications().lastResponse = { notification: { request } };
  getDevice().events.emit('notificationResponse', notifications().lastResponse);
}

const ignore = async (): Promise<void> => undefined;

export const AndroidImportance = { LOW: 4, HIGH: 6 };
export const getPermissionsAsync = () => getPermission('notifications');
export const requestPermissionsAsync = () => requestPermission('notifications');
export const getDevicePushTokenAsync = async () => ({ type: Platform.OS, data: 'a'.repeat(64) });
export const addPushTokenListener = (listener: () => void) => listen('pushToken', listener);
export const addNotificationResponseReceivedListener = (listener: () => void) =>
  listen('notificationResponse', listener);
export const getLastNotificationResponse = () => notifications().lastResponse;
export const clearLastNotificationResponse = () => void (notifications().lastResponse = null);
export const setBadgeCountAsync = async (count: number) => void (notifications().badge = count);
export const getPresentedNotificationsAsync = async () => [];
export {
  ignore as cancelScheduledNotificationAsync,
  ignore as dismissAllNotificationsAsync,
  ignore as dismissNotificationAsync,
  ignore as registerTaskAsync,
  ignore as scheduleNotificationAsync,
  ignore as setNotificationChannelAsync,
  ignore as unregisterForNotificationsAsync,
};
