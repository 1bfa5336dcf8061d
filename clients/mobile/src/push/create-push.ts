/** Push for iOS and Android. Import this file without its extension, so that Metro can choose the web variant. */
import { expoPush } from '@parley/sdk/react-native';
import * as Notifications from 'expo-notifications';
import * as TaskManager from 'expo-task-manager';

export const createPush = expoPush(Notifications, { TaskManager });
