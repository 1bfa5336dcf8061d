/** Identifies the user who is running a command, for auditing. */
import { userInfo } from 'node:os';

/** If the command was run with sudo, also includes the invoking user. */
export function getOperatorName(): string {
  const name = getUsername();
  const before = process.env['SUDO_USER'] ?? '';
  return before === '' || before === name ? name : `${name} (${before})`;
}

/** Formats the name for the audit log. With sudo, the invoking user is recorded as the actor. */
export function formatSystemUser(operator: string): string {
  const [, before] = /\((.+)\)$/.exec(operator) ?? [];
  return `system ${before ?? operator}`.trim();
}

/** In a container, the OS user may only have a numeric ID. */
function getUsername(): string {
  try {
    return userInfo().username;
  } catch {
    return `uid ${process.getuid?.() ?? 'unknown'}`;
  }
}
