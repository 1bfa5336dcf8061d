/** Serves profile and group images to anyone who knows their IDs, so that pages can reference them directly. */
import type { HttpExchange, HttpResponse, HttpService } from '../../gateways/http/exchange.ts';
import type { MediaPort } from '../../api/routines/ports.ts';

const PICTURE = /^\/v1\/pictures\/(med_[0-9a-z]{26})$/;
/** The cache lifetime of the redirect, which is shorter than the lifetime of the target URL. */
const KEPT_S = 300;

export class ImageLinks implements HttpService {
  readonly #media: MediaPort;

  constructor(media: MediaPort) {
    this.#media = media;
  }

  getMethods(path: string): readonly string[] {
    return PICTURE.test(path) ? ['GET'] : [];
  }

  getRoute(): string {
    return '/v1/pictures/{mediaId}';
  }

  async handle({ request }: HttpExchange): Promise<HttpResponse> {
    const [, mediaId = ''] = PICTURE.exec(request.path) ?? [];
    const location = await this.#media.getImageUrl(mediaId);
    return { status: 302, headers: { location, 'cache-control': `public, max-age=${KEPT_S}` } };
  }
}
