/** Validates the buttons below a message. */
import { badField } from './field-errors.ts';
import type { Content } from './contract.ts';
import { checkText } from './text-rules.ts';

type Rows = NonNullable<Content['message']>['buttons'];

const ROWS_MAX = 10;
const IN_A_ROW_MAX = 5;
const ID_CHARACTERS_MAX = 64;
const LABEL_CODE_POINTS_MAX = 50;

/** Buttons require `hasText`, because clients without button support show only the text. */
export function checkButtons(rows: Rows, hasText: boolean, field: string): void {
  if (rows.length === 0) return;
  if (!hasText) throw badField(field, 'require a text message');
  if (rows.length > ROWS_MAX) throw badField(field, `has more than ${ROWS_MAX} rows`);
  const ids = new Set<string>();
  for (const [i, { buttons }] of rows.entries()) {
    const at = `${field}[${i}].buttons`;
    if (buttons.length === 0 || buttons.length > IN_A_ROW_MAX)
      throw badField(at, `must have 1 to ${IN_A_ROW_MAX} items`);
    for (const [j, { id, label }] of buttons.entries()) {
      if (id === '' || id.length > ID_CHARACTERS_MAX || ids.has(id))
        throw badField(
          `${at}[${j}].id`,
          `must be unique and have 1 to ${ID_CHARACTERS_MAX} characters`,
        );
      ids.add(id);
      checkText(label, { field: `${at}[${j}].label`, max: LABEL_CODE_POINTS_MAX });
    }
  }
}
