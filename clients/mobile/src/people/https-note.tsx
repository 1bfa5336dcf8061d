/** The app encrypts over plain HTTP, but other people's browsers cannot. */
import { HTTPS_GUIDE_PATH } from '@parley/sdk/internal';
import { useSession } from '../account/session-context.ts';
import { strings } from '../i18n/strings.ts';
import { Button, Label, openLink } from '../ui/controls.tsx';

export function PlainHttpNote() {
  const { url } = useSession();
  if (!url.startsWith('http:')) return null;
  return (
    <>
      <Label size="small" color="warning">
        {strings.othersNeedHttps}
      </Label>
      <Button label={strings.httpsSetup} onPress={() => openLink(url + HTTPS_GUIDE_PATH)} />
    </>
  );
}
