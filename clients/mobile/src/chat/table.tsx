/** A table in a message. If it is wider than its bubble, it scrolls sideways and says so. */
import type { Segment } from '@parley/sdk/markup';
import { type ReactNode, useState } from 'react';
import { ScrollView, StyleSheet, useWindowDimensions, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Label } from '../ui/controls.tsx';
import { Icon } from '../ui/icon.tsx';
import { useColors } from '../ui/theme.ts';

type Cell = readonly Segment[];

interface TableProps {
  readonly rows: readonly (readonly Cell[])[];
  readonly renderCell: (cell: Cell, isHeading: boolean) => ReactNode;
}

/** Longer text wraps. */
const COLUMN_WIDTH_MAX = 176;

export function Table({ rows, renderCell }: TableProps) {
  const { inset, muted } = useColors();
  const { fontScale } = useWindowDimensions();
  const [visibleWidth, setVisibleWidth] = useState(Infinity);
  const [contentWidth, setContentWidth] = useState(0);
  // React Native has no table layout, so each cell grows to the widest cell of its column.
  const [widths, setWidths] = useState<Readonly<Record<number, number>>>({});
  const widen = (column: number, width: number): void =>
    // The tolerance keeps the rounding to pixels from causing a loop.
    setWidths((now) => (width > (now[column] ?? 0) + 1 ? { ...now, [column]: width } : now));
  const maxWidth = COLUMN_WIDTH_MAX * fontScale;
  const isCutOff = contentWidth > visibleWidth + 1;
  return (
    <View style={styles.table}>
      <View style={[styles.frame, { borderColor: `${muted}55` }]}>
        <ScrollView
          testID="table"
          horizontal
          persistentScrollbar
          tabIndex={isCutOff ? 0 : -1}
          onContentSizeChange={setContentWidth}
          onLayout={({ nativeEvent }) => setVisibleWidth(nativeEvent.layout.width)}
          contentContainerStyle={{ flexDirection: 'column', flexGrow: 1 }}
        >
          {rows.map((cells, row) => (
            <View
              key={row}
              style={{ flexDirection: 'row', ...(row % 2 === 0 && { backgroundColor: inset }) }}
            >
              {cells.map((cell, column) => (
                <View
                  key={column}
                  onLayout={({ nativeEvent }) => widen(column, nativeEvent.layout.width)}
                  style={[styles.cell, { minWidth: widths[column], maxWidth }]}
                >
                  {renderCell(cell, row === 0)}
                </View>
              ))}
            </View>
          ))}
        </ScrollView>
      </View>
      {isCutOff && (
        <View style={styles.hint}>
          <Icon name="sideways" color="muted" size={16} />
          <Label size="small" color="muted" style={{ flexShrink: 1 }}>
            {strings.moreColumns}
          </Label>
        </View>
      )}
    </View>
  );
}

const styles = StyleSheet.create({
  table: { marginVertical: 4, gap: 4 },
  frame: { borderWidth: 1, borderRadius: 8, overflow: 'hidden' },
  cell: { paddingHorizontal: 8, paddingVertical: 6 },
  hint: { flexDirection: 'row', alignItems: 'center', gap: 6 },
});
