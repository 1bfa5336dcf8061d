/** Uploads, downloads and deletes a small file in the S3 bucket as a browser would, for `parley doctor`. */
import { createHash, randomUUID } from 'node:crypto';
import { S3ServiceException } from '@aws-sdk/client-s3';
import {
  causeChain,
  diagnoseNetworkError,
  diagnoseTimeout,
  type Diagnosis,
} from '../../core/monitoring/diagnosis.ts';
import { getErrorCode } from '../../core/errors.ts';
import { S3Store } from './adapters/s3-store.ts';
import { writeWholeFile } from './write-file.ts';
import { LINK_TTL_MS, type FileRef, type PartLink } from './ports.ts';
import { outboundFetch } from '../../platform/outbound/outbound-fetch.ts';
import { alwaysEncrypts, CREDENTIAL_FIXES } from '../../platform/outbound/s3-access.ts';

const DEADLINE_MS = 4_000;
const CONTENT = Buffer.from('A test file of parley doctor. You can delete it.');
const CHECK_KEY =
  'check the key and the secret in the URL, and write `/` and `@` in them as %2F and %40';
const CHECK_REGION = 'add the region of the bucket to the URL, as in `?region=eu-central-1`';
const NEEDS_PATH_STYLE =
  'allow path-style requests (host/bucket/key) at the store, or use another store; Parley does not support virtual-hosted addressing';

/** Suggested fixes, keyed by the store's error code. */
const FIXES: Readonly<Record<string, string>> = {
  ...CREDENTIAL_FIXES,
  NoSuchBucket: 'create the bucket, or correct its name in the URL',
  InvalidAccessKeyId: CHECK_KEY,
  SignatureDoesNotMatch: CHECK_KEY,
  AccessDenied:
    'allow the key to read, write and delete objects, and to list and abort multipart uploads',
  AuthorizationHeaderMalformed: CHECK_REGION,
  PermanentRedirect: 'use the endpoint of the bucket’s region in the URL',
  // These errors come from Tencent COS and Alibaba OSS.
  PathStyleDomainForbidden: NEEDS_PATH_STYLE,
  SecondLevelDomainForbidden: NEEDS_PATH_STYLE,
  RequestTimeTooSkewed: 'correct the clock of this machine or of the store',
};

const VERSIONED: Diagnosis = {
  cause: 'versioning is on, so deleted and erased files stay in the bucket',
  fix: 'make sure that a lifecycle rule expires noncurrent versions (docs/operate/storage.md#versioned-buckets)',
  isAdvice: true,
};

const UNLISTABLE: Diagnosis = {
  cause: 'the key may not list the bucket, so Parley cannot detect lost files or a second copy',
  fix: 'allow s3:ListBucket',
  isAdvice: true,
};

const ENCRYPTION_GUIDE = 'docs/operate/encryption-at-rest.md#buckets';

const UNENCRYPTED: Diagnosis = {
  cause: 'the store does not encrypt new files at rest',
  fix: `enable the bucket’s default encryption, unless the store’s disks are encrypted (${ENCRYPTION_GUIDE})`,
  isAdvice: true,
};

/** Returns undefined if the bucket works. CORS is checked if `publicUrl` is not empty. */
export async function checkBucket(url: string, publicUrl: string): Promise<Diagnosis | undefined> {
  const store = new S3Store(url, Date.now, { deadlineMs: DEADLINE_MS });
  const key = `doctor-${randomUUID()}`;
  try {
    const file = { key, uploadId: await store.begin(key), sizeBytes: CONTENT.length };
    const found = await transfer(store, file, publicUrl).catch(diagnose);
    return await store.remove(file).then(
      () => found ?? checkDeletedFile(store, file),
      (error: unknown) => found ?? diagnose(error),
    );
  } catch (error) {
    return diagnose(error);
  }
}

/** Returns advice unless the store is known to encrypt new files. */
export async function checkBucketEncryption(url: string): Promise<Diagnosis | undefined> {
  if (alwaysEncrypts(new URL(url).hostname)) return undefined;
  const store = new S3Store(url, Date.now, { deadlineMs: DEADLINE_MS, withoutChecksums: true });
  const file = { key: `doctor-${randomUUID()}`, uploadId: '', sizeBytes: CONTENT.length };
  try {
    // A written object needs no further permission, and shows what the store does, whatever the bucket's setting is.
    await writeWholeFile(store, file.key, [CONTENT]);
    try {
      if (await store.isEncrypted(file)) return undefined;
    } finally {
      await store.remove(file);
    }
    await store.requireDefaultEncryption();
    return describeUnknownEncryption('the store did not confirm it for a test file');
  } catch (error) {
    const name = causeChain(error).at(-1)?.name ?? 'unknown error';
    if (name === 'ServerSideEncryptionConfigurationNotFoundError') return UNENCRYPTED;
    const first = name === 'AccessDenied' ? 'allow s3:GetEncryptionConfiguration, or ' : '';
    return describeUnknownEncryption(`the check failed with ${name}`, first);
  }
}

function describeUnknownEncryption(why: string, firstFix = ''): Diagnosis {
  return {
    cause: `it is unknown whether new files are encrypted at rest, because ${why}`,
    fix: `${firstFix}check the bucket’s encryption at your provider (${ENCRYPTION_GUIDE})`,
    isAdvice: true,
  };
}

/** Amazon S3 returns 403 for a missing object if the key may not list the bucket. */
async function checkDeletedFile(store: S3Store, file: FileRef): Promise<Diagnosis | undefined> {
  const cause = await store.has(file).catch((error: unknown) => causeChain(error).at(-1));
  if (cause instanceof S3ServiceException && cause.$metadata.httpStatusCode === 403)
    return UNLISTABLE;
  return store.isVersioned ? VERSIONED : undefined;
}

async function transfer(
  store: S3Store,
  file: FileRef,
  publicUrl: string,
): Promise<Diagnosis | undefined> {
  const expiresMs = Date.now() + LINK_TTL_MS - 60_000;
  const sha256 = createHash('sha256').update(CONTENT).digest();
  const link = await store.createPartLink(
    file,
    { number: 1, sizeBytes: file.sizeBytes, sha256 },
    expiresMs,
  );
  await request(link.url, { method: 'PUT', headers: link.headers, body: CONTENT });
  await store.finish(file);
  const shown = { mimeType: 'text/plain', name: '', isInline: false, expiresMs };
  if (!CONTENT.equals(await request(await store.createLink(file, shown), {})))
    return {
      cause: 'the downloaded test file differs from the uploaded one',
      fix: 'check that the URL is the S3 endpoint, and that no proxy changes responses',
    };
  return publicUrl === '' ? undefined : checkBrowserAccess(link, new URL(publicUrl).origin);
}

async function checkBrowserAccess(link: PartLink, origin: string): Promise<Diagnosis | undefined> {
  const names = Object.keys(link.headers).join(',');
  const response = await outboundFetch(link.url, {
    method: 'OPTIONS',
    headers: {
      origin,
      'access-control-request-method': 'PUT',
      ...(names === '' ? {} : { 'access-control-request-headers': names }),
    },
    redirect: 'manual',
    signal: AbortSignal.timeout(DEADLINE_MS),
  });
  await response.arrayBuffer();
  const allowed = response.headers.get('access-control-allow-origin');
  if (response.ok && (allowed === '*' || allowed === origin)) return undefined;
  return {
    cause: `its CORS rules do not let browsers upload from ${origin}`,
    fix: `allow GET and PUT from ${origin} with the header x-amz-checksum-sha256`,
  };
}

/** Rejects with an error whose name is the store's error code, as the S3 library does. */
async function request(url: string, options: RequestInit): Promise<Buffer> {
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const response = await outboundFetch(url, { ...options, redirect: 'manual', signal });
  const body = Buffer.from(await response.arrayBuffer());
  if (response.ok) return body;
  const name = /<Code>(\w{1,64})</.exec(String(body))?.[1] ?? `HTTP ${response.status}`;
  throw Object.assign(new Error('the store rejected a presigned link'), { name });
}

function diagnose(error: unknown): Diagnosis {
  const name = causeChain(error).at(-1)?.name ?? 'unknown error';
  const network = diagnoseNetworkError(error);
  const isTimeout = causeChain(error).some((each) => getErrorCode(each) === 'ETIMEDOUT');
  if (network !== undefined && !isTimeout) return network;
  if (network !== undefined || name === 'TimeoutError') return diagnoseTimeout();
  return {
    cause: `the test upload failed (${name})`,
    fix: FIXES[name] ?? 'check that the URL is an S3 endpoint, and read the log of the store',
  };
}
