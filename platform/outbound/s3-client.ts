/** Creates every S3 client, so that all of them authenticate and use the outbound proxy in the same way. */
import { S3Client, S3ServiceException } from '@aws-sdk/client-s3';
import { createAgents } from './proxy-agents.ts';
import { formatS3Url, parseS3Access, type S3Access } from './s3-access.ts';

interface S3ClientOptions {
  /** A thread's clients with the same pool name share one limit on connections to each host. */
  readonly pool?: string;
  readonly maxAttempts?: number;
  /** Limits the wait for the response headers. */
  readonly requestTimeout?: number;
  /** Limits the time for which a connection is idle. */
  readonly socketTimeout?: number;
}

const CONNECT_MS = 5_000;
const CREDENTIALS_MS = 20_000;

const pools = new Map<string, ReturnType<typeof createAgents>>();

export function createS3Client(access: S3Access, options: S3ClientOptions): S3Client {
  const { endpoint, region, accessKeyId, secretAccessKey, sessionToken, usesChain } = access;
  const { pool = '', maxAttempts = 3, ...timeouts } = options;
  const agents = pools.get(pool) ?? createAgents();
  pools.set(pool, agents);
  const credentials = { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
  const client = new S3Client({
    ...{ endpoint, region, maxAttempts, forcePathStyle: true },
    // Without credentials, the library uses its chain and renews them. Its calls to STS use the handler below.
    ...(usesChain !== true && { credentials }),
    // Many stores do not understand the library's trailing checksums and store the framing as part of the content.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    requestHandler: {
      connectionTimeout: CONNECT_MS,
      ...timeouts,
      // Without this option the library only prints a warning and keeps waiting.
      throwOnRequestTimeout: true,
      ...agents,
    },
  });
  if (usesChain === true)
    client.middlewareStack.add((next) => (request) => next(request).catch(renameStsError), {
      step: 'initialize',
    });
  return client;
}

/** STS shares error names such as AccessDenied with S3, but its errors reveal nothing about the bucket's permissions. */
function renameStsError(error: unknown): never {
  if (!(error instanceof Error) || error instanceof S3ServiceException || !('$fault' in error))
    throw error;
  throw Object.assign(new Error(error.message), { name: 'RoleNotAssumed', code: error.name });
}

/**
 * Returns a function that writes the chain's current credentials into a bucket's URL. A process that handles one file
 * gets that URL, so that an upload does not cost a call to STS.
 */
export function createUrlResolver(bucketUrl: string): () => Promise<string> {
  const url = new URL(bucketUrl);
  const access = parseS3Access(url);
  const { config } = createS3Client(access, { requestTimeout: CREDENTIALS_MS });
  return async () => {
    const { accessKeyId, secretAccessKey, sessionToken = '' } = await config.credentials();
    const keys = { accessKeyId, secretAccessKey, sessionToken, usesChain: false };
    return formatS3Url({ ...access, ...keys }, url.pathname);
  };
}
