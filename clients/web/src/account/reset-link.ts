/** The page that a password reset link opens: `/new-password#TICKET`. */
const PATH = '/new-password';

export function parseResetTicket({ pathname, hash }: Location): string | undefined {
  return pathname === PATH && hash.length > 1 ? hash.slice(1) : undefined;
}

/** Removes the single-use ticket from the URL. */
export function leaveResetPage(): void {
  if (location.pathname === PATH) history.replaceState(null, '', '/');
}
