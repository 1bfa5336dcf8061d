/** Drives an import job through the same HTTP routes as the console. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { ZipFile } from 'yazl';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { CLEAN_ENV } from '../clean-env.ts';
import type { Json, RestUser } from './rest-user.ts';
import { execParley } from '../cli.ts';

export interface JobJson {
  readonly jobId: string;
  readonly state?: string;
  readonly partBytes: number;
  readonly parts?: readonly { readonly number: number }[];
  readonly error?: string;
  readonly suggestedKey?: string;
  readonly summary?: {
    readonly counts: readonly { readonly kind: string; readonly imported?: number }[];
  };
  readonly review?: {
    readonly takenUsernames?: readonly string[];
    readonly knownPeople?: number;
    readonly channels?: readonly { readonly name: string; readonly empty?: boolean }[];
  };
}

export async function makeAdmin(dataDir: string, username: string): Promise<void> {
  await execParley(['--data-dir', dataDir, 'user', 'role', username, 'admin'], { env: CLEAN_ENV });
}

/** Buffers are stored without compression, and other values as compressed JSON. */
export function createZip(files: Readonly<Record<string, unknown>>): Promise<Buffer> {
  const zip = new ZipFile();
  for (const [path, content] of Object.entries(files))
    if (Buffer.isBuffer(content)) zip.addBuffer(content, path, { compress: false });
    else zip.addBuffer(Buffer.from(JSON.stringify(content)), path);
  zip.end();
  return buffer(zip.outputStream);
}

export function countImported({ summary }: JobJson, wanted: string): number {
  return summary?.counts.find(({ kind }) => kind === wanted)?.imported ?? 0;
}

export class ImportJobClient {
  readonly #user: RestUser;
  readonly #url: string;

  constructor(user: RestUser, url: string) {
    this.#user = user;
    this.#url = url;
  }

  /** Returns the response with its `status`. */
  attempt(method: string, request: Json = {}): Promise<Json> {
    return this.#user.request('POST', `/parley.admin.v1.AdminService/${method}`, request);
  }

  async call<T = JobJson>(method: string, request: Json = {}): Promise<T> {
    const response = await this.attempt(method, request);
    assert.equal(response['status'], 200, `${method}: ${JSON.stringify(response)}`);
    return response as T;
  }

  async sendPart({ jobId, partBytes }: JobJson, file: Blob, number: number): Promise<void> {
    const body = await file.slice((number - 1) * partBytes, number * partBytes).bytes();
    const sha256 = createHash('sha256').update(body).digest('base64');
    const link = await this.call<{ url: string; headers?: { name: string; value: string }[] }>(
      'CreateImportPartLink',
      {
        jobId,
        number,
        sha256,
      },
    );
    const headers = Object.fromEntries(
      (link.headers ?? []).map(({ name, value }) => [name, value]),
    );
    const response = await fetch(new URL(link.url, this.#url), {
      method: 'PUT',
      headers,
      body,
    });
    assert.ok(response.ok, await response.text());
  }

  async upload(content: Blob | Uint8Array, fileName = 'export.zip'): Promise<JobJson> {
    const file = content instanceof Blob ? content : new Blob([new Uint8Array(content)]);
    const job = await this.call('CreateImportJob', { fileName, sizeBytes: file.size });
    for (let number = 1; (number - 1) * job.partBytes < file.size; number++)
      await this.sendPart(job, file, number);
    return job;
  }

  /** Uploads the export and waits for its dry run. */
  async check(content: Blob | Uint8Array, fileName?: string): Promise<JobJson> {
    const { jobId } = await this.upload(content, fileName);
    await this.call('CheckImportJob', { jobId });
    return this.waitUntilIdle();
  }

  waitUntilIdle(): Promise<JobJson> {
    const findIdle = async (): Promise<JobJson | undefined> => {
      const job = await this.call('GetImportJob');
      return job.state === 'checking' || job.state === 'importing' ? undefined : job;
    };
    return waitFor(findIdle, 'the import job', { timeoutMs: 900_000, intervalMs: 250 });
  }
}
