/** The page that a group invite link opens: `/join/CODE`. */
import { parseJoinCode } from '@parley/sdk/internal';

/** Removes the code from the URL, so that a reload does not prompt again. */
export function leaveJoinPage(): void {
  if (parseJoinCode(location.pathname) === undefined) return;
  history.replaceState(history.state, '', `/${location.search}${location.hash}`);
}
