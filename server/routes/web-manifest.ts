/** The web client's manifest, which installs it under the workspace's name and logo. */

/** Chromium does not offer to install an app with a smaller icon. */
const ICON_PIXELS_MIN = 144;
const DEFAULT_ICONS = [
  { src: '/icon.svg', sizes: 'any', type: 'image/svg+xml' },
  { src: '/icon-192.png', sizes: '192x192', type: 'image/png' },
  { src: '/icon-512.png', sizes: '512x512', type: 'image/png' },
  { src: '/icon-maskable.png', sizes: '512x512', type: 'image/png', purpose: 'maskable' },
];

/** `logo` is a PNG image, or empty. */
export function buildWebManifest(name: string, logo: Uint8Array, logoUrl: string): object {
  const header = Buffer.from(logo.subarray(0, 24));
  const [width = 0, height] =
    logo.length > 0 ? [header.readUInt32BE(16), header.readUInt32BE(20)] : [];
  const isUsable = width === height && width >= ICON_PIXELS_MIN;
  return {
    name: name || 'Parley',
    short_name: name || 'Parley',
    icons: isUsable
      ? [{ src: logoUrl, sizes: `${width}x${width}`, type: 'image/png' }]
      : DEFAULT_ICONS,
    description: 'Self-hosted chat for people and groups.',
    id: '/',
    start_url: '/',
    scope: '/',
    display: 'standalone',
    background_color: '#f3f6f5',
    theme_color: '#0a6670',
    share_target: {
      action: '/share',
      method: 'POST',
      enctype: 'multipart/form-data',
      params: {
        title: 'title',
        text: 'text',
        url: 'url',
        files: [{ name: 'files', accept: ['*/*'] }],
      },
    },
  };
}
