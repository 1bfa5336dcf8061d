/** Finds an invitation that a signed-out user has pasted or typed. Only such input loads this file. */
import { checkInvite, findFormLink, findPastedLink, parseInvitation } from '@parley/sdk/internal';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { strings } from '../i18n/strings.ts';
import type { FormError } from './form-validation.ts';
import { readPageInvitation, savePendingJoin } from './join-link.ts';

interface FormInvitation {
  /** The link to open instead of submitting the form. */
  readonly link?: string | undefined;
  readonly error?: FormError;
  readonly inviteCode?: string | undefined;
  readonly groupCode?: string | undefined;
}

export function readFormInvitation(form: HTMLFormElement): FormInvitation {
  const url = location.origin;
  const link = findFormLink((name) => readField(form, name), { ...readPageInvitation(), url });
  const text = readField(form, 'inviteCode').trim();
  if (link !== undefined || text === '') return { link };
  const { inviteCode, groupCode } = parseInvitation(text, url) ?? {};
  if (inviteCode) return { inviteCode, groupCode };
  // Text without a sign-up code is never sent, because it may be another server's secret.
  return {
    error: {
      field: 'inviteCode',
      text: groupCode ? strings.groupLinkOnly : strings.notAnInvitation,
    },
  };
}

/** Offers the code's group after the sign-in, even if the user switches to the form that has no code field. */
export function rememberGroup(text: string): void {
  const { url, groupCode } = parseInvitation(text, location.origin) ?? {};
  if (url === location.origin && groupCode) savePendingJoin('', groupCode);
}

/** Returns undefined if opening the link would discard a password. */
export function readPastedLink(text: string): string | undefined {
  if (document.querySelector<HTMLInputElement>('[name=password]')?.value) return undefined;
  return findPastedLink(text, { ...readPageInvitation(), url: location.origin });
}

/** A rejected sign-up does not say why its invitation has ended. */
export async function explainRejection(error: FormError, inviteCode: string): Promise<FormError> {
  const ended = await checkInvite(location.origin, inviteCode, undefined);
  return ended ? { ...error, text: strings.endedInvitation[ended] } : error;
}
