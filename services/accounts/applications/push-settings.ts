/** Validates an application's push credentials. An error never quotes them. */
import { createPrivateKey, type KeyObject } from 'node:crypto';
import { badField } from '../../../api/validation/field-errors.ts';
import { tryParseJson } from '../../../core/bytes.ts';
import type { Plain } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { ApplicationApns, ApplicationFcm } from './contract.ts';

const FILE_MAX = 8_000;
const APPLE_ID = /^[A-Z0-9]{10}$/;
const BUNDLE_ID = /^[A-Za-z0-9.-]{1,255}$/;
/** The ID becomes part of a URL's path. An old project has a domain as its prefix. */
const PROJECT_ID = /^[a-z0-9][a-z0-9.:-]{0,127}$/;
const EMAIL = /^[\w.+-]{1,128}@[\w.-]{1,255}$/;
/** Signing with a longer key would take CPU time from other applications. */
const RSA_BITS = { min: 2048, max: 4096 } as const;
const ACCOUNT_FIX =
  'generate a private key under Service accounts in the Firebase console, and pass the text of that JSON file';

export function parseApns(
  given: Plain<pb.ApnsSettings>,
  stored: ApplicationApns | undefined,
): ApplicationApns | undefined {
  if (!Object.values(given).some(Boolean)) return undefined;
  const { topic, teamId, keyId, sandbox } = given;
  if (!BUNDLE_ID.test(topic))
    throw badField('apns.topic', "must be the app's bundle ID, such as com.example.app");
  for (const name of ['teamId', 'keyId'] as const)
    if (!APPLE_ID.test(given[name]))
      throw badField(
        `apns.${name}`,
        'must have 10 capital letters or digits: copy it from your Apple Developer account',
      );
  const key = readKey(given.key || (keyId === stored?.keyId ? stored.key : ''));
  if (key?.asymmetricKeyDetails?.namedCurve !== 'prime256v1')
    throw badField(
      'apns.key',
      'is not an APNs signing key, which a new keyId requires: pass the text of the .p8 file, with its BEGIN line and line breaks',
    );
  return { topic, teamId, keyId, sandbox, key: toPem(key) };
}

/** Discards the file's URLs, because an application must not choose the hosts that the server connects to. */
export function parseFcm(
  given: Plain<pb.FcmSettings>,
  stored: ApplicationFcm | undefined,
): ApplicationFcm | undefined {
  if (!Object.values(given).some(Boolean)) return undefined;
  const { serviceAccount: text } = given;
  if (text === '' && given.projectId === stored?.projectId) return stored;
  const file: unknown = text.length > FILE_MAX ? undefined : tryParseJson(text);
  const read = (name: string): string => {
    const value: unknown = Reflect.get(new Object(file), name);
    return typeof value === 'string' ? value : '';
  };
  const invalid = (name: string): Error =>
    badField('fcm.serviceAccount', `has no valid ${name}: ${ACCOUNT_FIX}`);
  const [projectId, clientEmail] = [read('project_id'), read('client_email')];
  if (!PROJECT_ID.test(projectId)) throw invalid('project_id');
  if (!EMAIL.test(clientEmail)) throw invalid('client_email');
  const key = readKey(read('private_key'));
  const bits = key?.asymmetricKeyDetails?.modulusLength ?? 0;
  if (key?.asymmetricKeyType !== 'rsa' || bits < RSA_BITS.min || bits > RSA_BITS.max)
    throw invalid('private_key');
  return { projectId, clientEmail, keyId: read('private_key_id'), key: toPem(key) };
}

function readKey(text: string): KeyObject | undefined {
  try {
    return text.length > FILE_MAX || text.includes(' ENCRYPTED ')
      ? undefined
      : createPrivateKey(text);
  } catch {
    return undefined;
  }
}

function toPem(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}
