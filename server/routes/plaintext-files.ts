/** Serves the `plaintextUrl` of a client-encrypted file. The media service decrypts one chunk at a time, from any store. */
import { toParleyError } from '../../core/errors.ts';
import type { Admission } from '../../api/admission/admission.ts';
import type { MediaPort } from '../../api/routines/ports.ts';
import type { HttpExchange, HttpResponse, HttpService } from '../../gateways/http/exchange.ts';
import { HttpError } from '../../gateways/http/http-error.ts';

interface PlaintextFilesOptions {
  readonly media: Pick<MediaPort, 'readPlaintext'>;
  readonly admission: Pick<Admission, 'admitSignedLink'>;
}

const PLAINTEXT = /^\/v1\/files\/(med_[0-9a-z]{26})\/plaintext$/;

export class PlaintextFiles implements HttpService {
  readonly #options: PlaintextFilesOptions;

  constructor(options: PlaintextFilesOptions) {
    this.#options = options;
  }

  getMethods(path: string): readonly string[] {
    return PLAINTEXT.test(path) ? ['GET'] : [];
  }

  getRoute(): string {
    return '/v1/files/{mediaId}/plaintext';
  }

  async handle(exchange: HttpExchange): Promise<HttpResponse> {
    const { media, admission } = this.#options;
    const { path, query } = exchange.request;
    const link = { mediaId: PLAINTEXT.exec(path)?.[1] ?? '', token: query.get('token') ?? '' };
    const first = await admission
      .admitSignedLink(exchange, () => media.readPlaintext(link, 0))
      .catch((thrown: unknown) => {
        const { reason, message } = toParleyError(thrown);
        const isBadLink = reason === 'TOKEN_INVALID' || reason === 'TOKEN_EXPIRED';
        throw isBadLink ? new HttpError(reason, message, { status: 403 }) : thrown;
      });
    async function* readChunks(): AsyncGenerator<Uint8Array> {
      yield first.bytes;
      for (let number = 1; number < first.chunkCount; number++)
        yield (await media.readPlaintext(link, number)).bytes;
    }
    return {
      status: 200,
      headers: {
        'cache-control': 'no-store',
        'content-type': 'application/octet-stream',
        'content-disposition': 'attachment',
        'content-length': String(first.fileBytes),
      },
      body: readChunks(),
    };
  }
}
