/**
 * Passkeys (WebAuthn). Both the challenges sent to browsers and phones and their responses are JSON. Passkeys are bound
 * to one host name: the host of PARLEY_PUBLIC_URL, or the local machine.
 */
import type * as webAuthn from '@simplewebauthn/server';
import type {
  AuthenticationResponseJSON as Authentication,
  RegistrationResponseJSON as Registration,
} from '@simplewebauthn/server';
import { ParleyError } from '../../../core/errors.ts';
import { wrongCode } from './codes.ts';
import type { FactorRow, PasskeySecret } from './factor-store.ts';
import type { Pages } from './pages.ts';

/** Loaded on the first passkey request. */
type Library = typeof webAuthn;

export interface Asked {
  readonly challenge: string;
  /** Passed to the browser. */
  readonly options: string;
}

interface Owner {
  readonly username: string;
  readonly displayName: string;
}

const OWN_MACHINE = 'localhost';

export class Passkeys {
  readonly #pages: Pages;
  #loading: Promise<Library> | undefined;

  constructor(pages: Pages) {
    this.#pages = pages;
  }

  async askNew(owner: Owner, known: readonly FactorRow[]): Promise<Asked> {
    const { generateRegistrationOptions } = await this.#library();
    const options = await generateRegistrationOptions({
      rpName: this.#host,
      rpID: this.#host,
      userName: owner.username,
      userDisplayName: owner.displayName || owner.username,
      excludeCredentials: credentialsOf(known),
      authenticatorSelection: { residentKey: 'preferred', userVerification: 'preferred' },
    });
    return { challenge: options.challenge, options: JSON.stringify(options) };
  }

  async take(
    answer: string,
    challenge: string,
  ): Promise<{ readonly proof: PasskeySecret; readonly counter: number }> {
    const { verifyRegistrationResponse } = await this.#library();
    const response = readAnswer<Registration>(answer);
    const { registrationInfo } = await judged(() =>
      verifyRegistrationResponse({
        response,
        ...this.#expected(challenge, response.response.clientDataJSON),
        requireUserVerification: false,
      }),
    );
    if (registrationInfo === undefined) throw wrongCode();
    const { id, publicKey, counter, transports = [] } = registrationInfo.credential;
    const key = Buffer.from(publicKey).toString('base64url');
    return { counter, proof: { kind: 'passkey', credentialId: id, publicKey: key, transports } };
  }

  /**
   * If `known` is empty, any passkey for this server is accepted, but the authenticator must verify the user by
   * fingerprint, face or PIN.
   */
  async ask(known: readonly FactorRow[]): Promise<Asked> {
    const { generateAuthenticationOptions } = await this.#library();
    const isAlone = known.length === 0;
    const options = await generateAuthenticationOptions({
      rpID: this.#host,
      userVerification: isAlone ? 'required' : 'preferred',
      ...(isAlone ? {} : { allowCredentials: credentialsOf(known) }),
    });
    return { challenge: options.challenge, options: JSON.stringify(options) };
  }

  /** Returns the passkey's signature counter. Rejects with CODE_WRONG. */
  async check(
    answer: string,
    asked: { readonly challenge: string; readonly isAlone: boolean },
    { proof, counter }: FactorRow,
  ): Promise<number> {
    if (proof.kind !== 'passkey') throw wrongCode();
    const { verifyAuthenticationResponse } = await this.#library();
    const response = readAnswer<Authentication>(answer);
    const { verified, authenticationInfo } = await judged(() =>
      verifyAuthenticationResponse({
        response,
        ...this.#expected(asked.challenge, response.response.clientDataJSON),
        credential: {
          id: proof.credentialId,
          publicKey: new Uint8Array(Buffer.from(proof.publicKey, 'base64url')),
          counter,
        },
        requireUserVerification: asked.isAlone,
      }),
    );
    if (!verified) throw wrongCode();
    return authenticationInfo.newCounter;
  }

  get #host(): string {
    const { publicUrl } = this.#pages;
    return publicUrl === '' ? OWN_MACHINE : new URL(publicUrl).hostname;
  }

  #expected(
    challenge: string,
    clientData: string,
  ): {
    readonly expectedChallenge: string;
    readonly expectedOrigin: string[];
    readonly expectedRPID: string;
  } {
    const { publicUrl, allowedOrigins } = this.#pages;
    const named = [...(publicUrl === '' ? [] : [new URL(publicUrl).origin]), ...allowedOrigins];
    // Any port is allowed on the local machine.
    const own = originIn(clientData);
    const isOwn = this.#host === OWN_MACHINE && new URL(own).hostname === OWN_MACHINE;
    return {
      expectedChallenge: challenge,
      expectedOrigin: isOwn ? [own] : named,
      expectedRPID: this.#host,
    };
  }

  #library(): Promise<Library> {
    this.#loading ??= import('@simplewebauthn/server');
    return this.#loading;
  }
}

/** Returns the ID of the passkey that produced this response. Throws CODE_WRONG. */
export function credentialIn(answer: string): string {
  return readAnswer<Authentication>(answer).id;
}

function credentialsOf(known: readonly FactorRow[]): { id: string }[] {
  return known.flatMap(({ proof }) =>
    proof.kind === 'passkey' ? [{ id: proof.credentialId }] : [],
  );
}

interface Answer {
  readonly id: string;
  readonly response: { readonly clientDataJSON: string };
}

function readAnswer<T extends Answer>(text: string): T {
  try {
    const answer = JSON.parse(text) as Partial<Answer> | null;
    const isWhole =
      typeof answer?.id === 'string' && typeof answer.response?.clientDataJSON === 'string';
    // The library validates the rest.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    if (isWhole) return answer as T;
  } catch {
    // Falls through to the error below.
  }
  throw new ParleyError('BAD_FIELD', 'malformed passkey response', { field: 'passkey' });
}

function originIn(clientData: string): string {
  try {
    const { origin } = JSON.parse(Buffer.from(clientData, 'base64url').toString()) as {
      origin?: unknown;
    };
    if (typeof origin === 'string' && URL.canParse(origin)) return origin;
  } catch {
    // Falls through to the error below.
  }
  throw wrongCode();
}

/** The library throws on any verification failure. */
async function judged<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    throw new ParleyError(
      'CODE_WRONG',
      'this passkey could not be verified',
      { field: 'passkey' },
      { cause },
    );
  }
}
