/** The operator's terms of service and privacy policy. */
import { View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Button, Label, openLink } from '../ui/controls.tsx';
import type { ServerInfo } from './find-server.ts';

interface LegalLinksProps {
  readonly server: ServerInfo | undefined;
  readonly isSignedIn?: boolean;
}

export function LegalLinks({ server, isSignedIn = false }: LegalLinksProps) {
  const { termsUrl, privacyUrl } = server ?? {};
  if (!termsUrl && !privacyUrl) return null;
  return (
    <View>
      {!isSignedIn && !!termsUrl && (
        <Label size="small" color="muted" style={{ textAlign: 'center' }}>
          {strings.termsConsent}
        </Label>
      )}
      {!!termsUrl && <Button label={strings.termsOfService} onPress={() => openLink(termsUrl)} />}
      {!!privacyUrl && (
        <Button label={strings.privacyPolicy} onPress={() => openLink(privacyUrl)} />
      )}
    </View>
  );
}
