/** The push notification section of the configuration table (config-table.ts). */
import { choice, path, text, type EntryOf } from './config-entry.ts';

export interface PushConfig {
  readonly pushContact: string;
  readonly pushPrivate: 'off' | 'on';
  readonly apnsTopic: string;
  readonly apnsKeyFile: string;
  readonly apnsKeyId: string;
  readonly apnsTeamId: string;
  readonly apnsCertFile: string;
  readonly apnsUrl: string;
  readonly fcmAccountFile: string;
  readonly fcmUrl: string;
  readonly pushCanary: string;
}

const APPLE_ID = /^[A-Z0-9]{0,20}$/;
const URL_OF_SERVICE = /^https?:\/\/[^\s/?#]+$/;

export const PUSH_SETTINGS: {
  readonly [N in keyof PushConfig]: EntryOf<PushConfig[N]>;
} = {
  pushContact: text(
    '',
    /^$|^mailto:[^\s@]+@[^\s@]+$|^https:\/\/\S+$/,
    'mailto: or https:',
    'Contact address for push service operators, such as mailto:admin@example.org. If empty, `PARLEY_PUBLIC_URL` is used if it is an https URL with a public host name, otherwise a placeholder. Apple rejects notifications for Safari if the contact has an internal domain.',
  ),
  pushPrivate: choice(
    ['off', 'on'],
    'Whether push endpoints may use loopback addresses, private network addresses and unencrypted HTTP. Users supply these endpoints. Use `on` for a self-hosted UnifiedPush server on the same network.',
  ),
  apnsTopic: text(
    '',
    /^[A-Za-z0-9.-]{0,200}$/,
    'bundle id',
    'Bundle ID of the iOS app that receives notifications.',
  ),
  apnsKeyFile: path(
    '',
    'APNs authentication key file (.p8) from Apple. Requires `PARLEY_APNS_KEY_ID` and `PARLEY_APNS_TEAM_ID`.',
  ),
  apnsKeyId: text('', APPLE_ID, '', 'APNs key ID (10 characters).'),
  apnsTeamId: text('', APPLE_ID, '', 'Apple developer team ID (10 characters).'),
  apnsCertFile: path(
    '',
    'PEM file with the app’s APNs certificate and private key, as an alternative to the key file.',
  ),
  apnsUrl: text(
    'https://api.push.apple.com',
    URL_OF_SERVICE,
    'URL',
    'APNs endpoint for iOS notifications. Development builds need https://api.sandbox.push.apple.com.',
  ),
  fcmAccountFile: path(
    '',
    'JSON key file of a Firebase service account that can send notifications to the Android app.',
  ),
  fcmUrl: text(
    'https://fcm.googleapis.com',
    URL_OF_SERVICE,
    'URL',
    'FCM endpoint for Android notifications.',
  ),
  pushCanary: text(
    '',
    /^$|^dev_[0-9a-z]{26}$/,
    'device id',
    'ID of a test device that receives one notification per minute, so that `parley_push_answers_total` reveals delivery failures.',
  ),
};
