/** The operator's terms of service and privacy policy. */
import { Pressable, StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Label, openLink } from '../ui/controls.tsx';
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
      <View style={styles.links}>
        {!!termsUrl && <LegalLink label={strings.termsOfService} url={termsUrl} />}
        {!!privacyUrl && <LegalLink label={strings.privacyPolicy} url={privacyUrl} />}
      </View>
    </View>
  );
}

function LegalLink({ label, url }: { label: string; url: string }) {
  return (
    <Pressable role="link" style={styles.link} onPress={() => openLink(url)}>
      <Label size="small" color="muted" style={styles.text}>
        {label}
      </Label>
    </Pressable>
  );
}

const styles = StyleSheet.create({
  links: { flexDirection: 'row', flexWrap: 'wrap', justifyContent: 'center' },
  link: { minHeight: 48, paddingHorizontal: 12, justifyContent: 'center' },
  text: { textDecorationLine: 'underline' },
});
