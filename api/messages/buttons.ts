/** Validates the buttons below a message. */
import { CONTENT_RULES } from '../validation/content-rules.ts';
import { badField } from '../validation/field-errors.ts';
import type { Content } from '../methods/contract.ts';
import { checkFields } from '../validation/field-rule.ts';

type Rows = NonNullable<Content['message']>['buttons'];

/** Buttons require `hasText`, because clients without button support show only the text. */
export function checkButtons(rows: Rows, hasText: boolean, field: string): void {
  if (rows.length === 0) return;
  if (!hasText) throw badField(field, 'require a text message');
  const ids = new Set<string>();
  for (const [i, row] of rows.entries()) {
    checkFields(row, CONTENT_RULES.ButtonRow, `${field}[${i}]`);
    for (const [j, button] of row.buttons.entries()) {
      const at = `${field}[${i}].buttons[${j}]`;
      if (ids.has(button.id)) throw badField(`${at}.id`, 'must be unique');
      ids.add(button.id);
      checkFields(button, CONTENT_RULES.Button, at);
    }
  }
}
