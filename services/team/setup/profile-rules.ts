/** Validates the workspace's name and logo. */
import { badField } from '../../../api/validation/field-errors.ts';
import type { StoredProfile } from '../../accounts/identity/users/pg-setup.ts';
import { checkName } from '../../accounts/identity/text-rules.ts';

const NAME_MAX = 50;
const LOGO_KIB_MAX = 96;
const LOGO_PIXELS_MAX = 512;
/** The signature and the start of the IHDR chunk, which continues with the width and height. */
const PNG_START = '89504e470d0a1a0a0000000d49484452';

export function checkProfile(given: {
  readonly name: string;
  readonly logo?: Uint8Array | undefined;
}): StoredProfile {
  if (Array.from(given.name).length > NAME_MAX)
    throw badField('name', `must be at most ${NAME_MAX} characters`);
  const name = checkName(given.name.trim(), 'name');
  if (given.logo === undefined) return { name };
  const logo = Buffer.from(given.logo);
  if (logo.length > 0 && !isSmallPng(logo))
    throw badField(
      'logo',
      `must be a PNG image of at most ${LOGO_KIB_MAX} KiB and ${LOGO_PIXELS_MAX} pixels per side`,
    );
  return { name, logo: logo.toString('base64') };
}

function isSmallPng(bytes: Buffer): boolean {
  return (
    bytes.length > 24 &&
    bytes.length <= LOGO_KIB_MAX * 1024 &&
    bytes.toString('hex', 0, 16) === PNG_START &&
    Math.max(bytes.readUInt32BE(16), bytes.readUInt32BE(20)) <= LOGO_PIXELS_MAX
  );
}
