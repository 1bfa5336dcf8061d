/** Delivers invitations to whichever screens are shown, and holds the latest one while none are. */
import { findInvitation, parseInvitation } from '@parley/sdk/internal';
import { Linking } from 'react-native';

let listener: ((link: string) => void) | undefined;
let waiting: string | undefined;
let accepted: string | undefined;
let server: string | undefined;

/** Receives `parley://invitation?url=…`, including the link that started the app. */
export function watchSystemLinks(): () => void {
  const receive = (url?: string | null): void => {
    if (url?.startsWith('parley://invitation')) deliverInvitation(url);
  };
  Linking.getInitialURL().then(receive, () => undefined);
  const subscription = Linking.addEventListener('url', ({ url }) => receive(url));
  return () => subscription.remove();
}

export function listenForInvitations(open: (link: string) => void): () => void {
  listener = open;
  if (waiting !== undefined) deliverInvitation(waiting);
  return () => {
    if (listener === open) listener = undefined;
  };
}

function deliverInvitation(link: string): void {
  waiting = listener === undefined ? link : undefined;
  listener?.(link);
}

/** Holds an invitation for the screens that follow a sign-in or a sign-out. */
export function holdInvitation(link: string, isAccepted = false): void {
  waiting = link;
  accepted = isAccepted ? link : undefined;
}

/** A user who signed out for an invitation has already agreed to it. */
export function takeAcceptance(link: string): boolean {
  const isAccepted = accepted === link;
  accepted = undefined;
  return isAccepted;
}

export function setCurrentServer(url: string | undefined): void {
  server = url;
}

/** Opens an invitation to a group on this server. Returns false for any other URL. */
export function openInvitation(url: string): boolean {
  const link = parseInvitation(url, server);
  if (link?.groupCode === undefined || link.url !== server) return false;
  deliverInvitation(url);
  return true;
}

/** Returns true if a search field's text was an invitation, which must not be sent as a query. */
export function divertInvitation(text: string): boolean {
  const isInvitation = server !== undefined && findInvitation(text, server) !== undefined;
  if (isInvitation) deliverInvitation(text);
  return isInvitation;
}
