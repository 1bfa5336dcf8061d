/** The checks that precede an import, in the CLI and in the console. */
import { ParleyError } from '../../../core/errors.ts';
import type { AdminCalls } from '../../../platform/service/admin-calls.ts';
import type { ImportLimits } from './dry-run-port.ts';
import type { ParsedHistory } from './read-history.ts';

export async function rejectOwnExport(
  admin: Pick<AdminCalls, 'getNode'>,
  { fromServer }: ParsedHistory,
): Promise<void> {
  const { state } = await admin.getNode({});
  if (fromServer !== '' && fromServer === state?.clusterId)
    throw new ParleyError(
      'BAD_FIELD',
      'this export was created by this server, which already has all of its data',
    );
}

export async function fetchLimits(admin: AdminCalls): Promise<ImportLimits> {
  const { settings } = await admin.listSettings({});
  const getSetting = (wanted: string): string =>
    settings.find(({ name }) => name === wanted)?.value ?? '';
  return {
    groupMembersMax: Number(getSetting('PARLEY_GROUP_MEMBERS_MAX')),
    channelMembersMax: Number(
      getSetting('PARLEY_CHANNEL_MEMBERS_MAX') || getSetting('PARLEY_GROUP_MEMBERS_MAX'),
    ),
    mediaFileBytesMax: Number(getSetting('PARLEY_MEDIA_FILE_BYTES_MAX')),
    mediaUserBytesMax: Number(getSetting('PARLEY_MEDIA_USER_BYTES_MAX')),
    mediaTypes: getSetting('PARLEY_MEDIA_TYPES').split(','),
    historyMs: Number(getSetting('PARLEY_HISTORY_MS')),
  };
}
