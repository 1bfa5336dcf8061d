/** Parses the backup location that an operator configures: a directory, or a bucket in one of three forms. */
import { isAbsolute } from 'node:path';
import { ParleyError } from '../../../../core/errors.ts';
import { DirectoryStorage } from './directory-storage.ts';
import type { Bucket } from './s3-storage.ts';
import type { BackupLocation } from '../contract.ts';
import {
  formatS3Url,
  parseS3Access,
  type S3Access,
} from '../../../../platform/outbound/s3-access.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const URL_LIKE = /^([a-z][a-z0-9+.-]*):\/\//i;

/**
 * Accepts a directory, `https://KEY:SECRET@host/bucket/folder?region=…`, `s3://KEY:SECRET@host/bucket/folder`, or
 * `s3://bucket/folder` with the credentials in the standard AWS environment variables. A URL without keys can
 * have `?credentials=aws`, which selects the AWS credential chain. `folder` is appended so that
 * each node in a cluster has its own folder. `kept` is what to call the files in error messages.
 */
export async function parseBackupLocation(
  text: string,
  environment: Environment,
  folder = '',
  kept = 'backups',
): Promise<BackupLocation> {
  const given = text.trim();
  if (!URL_LIKE.test(given)) {
    if (!isAbsolute(given)) throw badLocationError('it is neither an absolute path nor a URL');
    return new DirectoryStorage(
      `${given.replace(/(?<=.)\/+$/, '')}${folder && `/${folder}`}`,
      kept,
    );
  }
  const bucket = parseBucket(given, environment);
  // Loaded on demand, because it is large and few servers need it.
  const { S3Storage } = await import('./s3-storage.ts');
  return new S3Storage(
    { ...bucket, folder: [bucket.folder, folder].filter(Boolean).join('/') },
    kept,
  );
}

function parseBucket(given: string, environment: Environment): Bucket {
  const scheme = URL_LIKE.exec(given)?.[1]?.toLowerCase() ?? '';
  if (!['s3', 'http', 'https'].includes(scheme))
    throw badLocationError(`the scheme ${scheme} is not supported`);
  let url: URL;
  try {
    // Switch to http or https, because `URL` only parses the host properly for those schemes.
    url = new URL(given.replace(URL_LIKE, scheme === 'http' ? 'http://' : 'https://'));
  } catch {
    throw badLocationError('the URL is malformed: encode `/` and `@` in the secret as %2F and %40');
  }
  const path = decodeURIComponent(url.pathname).split('/').filter(Boolean);
  const access = parseS3Access(url, environment['AWS_REGION']);
  const hasKeys = url.username !== '';
  if (url.searchParams.has('credentials') && (hasKeys || access.usesChain !== true))
    throw badLocationError('use either KEY:SECRET@ or credentials=aws in the URL');
  if (!hasKeys && scheme === 's3')
    return { ...completeFromEnv(access, environment), bucket: url.host, folder: path.join('/') };
  if (!hasKeys && access.usesChain !== true) throw missingCredentialsError();
  const [bucket, ...folder] = path;
  if (bucket === undefined)
    throw badLocationError('the URL has no bucket: use https://KEY:SECRET@host/bucket');
  return { ...access, bucket, folder: folder.join('/') };
}

/**
 * Embeds the credentials in the location so that it can be passed to a process with a different environment. Locations
 * that don't need this are returned unchanged.
 */
export function embedCredentials(text: string, environment: Environment): string {
  if (!/^s3:\/\/[^@]*$/i.test(text.trim())) return text;
  const found = parseBucket(text.trim(), environment);
  return formatS3Url(found, [found.bucket, found.folder].filter(Boolean).join('/'));
}

function completeFromEnv(access: S3Access, environment: Environment): S3Access {
  const accessKeyId = environment['AWS_ACCESS_KEY_ID'] ?? '';
  const secretAccessKey = environment['AWS_SECRET_ACCESS_KEY'] ?? '';
  if (access.usesChain !== true && (accessKeyId === '' || secretAccessKey === ''))
    throw missingCredentialsError();
  const endpoint =
    environment['AWS_ENDPOINT_URL_S3'] ??
    environment['AWS_ENDPOINT_URL'] ??
    `https://s3.${access.region}.amazonaws.com`;
  const sessionToken = environment['AWS_SESSION_TOKEN'] ?? '';
  return { ...access, endpoint, accessKeyId, secretAccessKey, sessionToken };
}

function missingCredentialsError(): ParleyError {
  return badLocationError(
    'credentials are missing: use https://KEY:SECRET@host/bucket, s3://bucket with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or s3://bucket?credentials=aws for an AWS role',
  );
}

function badLocationError(why: string): ParleyError {
  return new ParleyError('BAD_FIELD', `invalid backup destination: ${why}`);
}
