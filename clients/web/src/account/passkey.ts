/** Passkey support in this browser. Requests and responses use the server's JSON format (WebAuthn Level 3). */

/** Browsers support passkeys only for hostnames, and only over HTTPS or on localhost. */
export function hasPasskeys(): boolean {
  const isKnown =
    'PublicKeyCredential' in window && 'parseRequestOptionsFromJSON' in PublicKeyCredential;
  return isKnown && !/^[\d.]+$|^\[/.test(location.hostname);
}

/** Returns undefined if the user canceled or does not have a passkey on this device. */
export async function requestPasskey(options: string): Promise<string | undefined> {
  const parsed = JSON.parse(options) as PublicKeyCredentialRequestOptionsJSON;
  const publicKey = PublicKeyCredential.parseRequestOptionsFromJSON(parsed);
  return serializeCredential(navigator.credentials.get({ publicKey }));
}

export async function createPasskey(options: string): Promise<string | undefined> {
  const parsed = JSON.parse(options) as PublicKeyCredentialCreationOptionsJSON;
  const publicKey = PublicKeyCredential.parseCreationOptionsFromJSON(parsed);
  return serializeCredential(navigator.credentials.create({ publicKey }));
}

async function serializeCredential(
  pending: Promise<Credential | null>,
): Promise<string | undefined> {
  const credential = await pending.catch(() => null);
  return credential instanceof PublicKeyCredential
    ? JSON.stringify(credential.toJSON())
    : undefined;
}
