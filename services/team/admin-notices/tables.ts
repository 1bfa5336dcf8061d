/** Declares the table of the notices that admins have received. */
import { temporary } from '../../../platform/service/tables.ts';

export const ADMIN_NOTICE_TABLES = {
  admin_notices: temporary('cascade'),
};
