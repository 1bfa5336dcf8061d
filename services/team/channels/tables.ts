/** Declares the table of reserved channel names. */
import { temporary } from '../../../platform/service/tables.ts';

export const CHANNEL_TABLES = {
  channel_name_claims: temporary('noUserIds'),
};
