import { readFileSync, writeFileSync } from 'node:fs';
import { getDevice } from '../device.ts';
import { media } from '../media-state.ts';

const { fileSystem } = getDevice();

export const { Directory, Paths } = fileSystem;
export const FileMode = { ReadOnly: 'r' } as const;

/** Adds the methods that only the app calls. */
export class File extends fileSystem.File {
  textSync(): string {
    return readFileSync(new URL(this.uri), 'utf8');
  }

  writeSync(text: string): void {
    writeFileSync(new URL(this.uri), text);
  }

  /** The simulated phone has a viewer only for PDF files. */
  async canPreview(): Promise<boolean> {
    return this.exists && this.uri.endsWith('.pdf');
  }

  async preview(): Promise<void> {
    if (!(await this.canPreview())) throw new Error('The file cannot be previewed');
    media().passedOn.push({ how: 'preview', uri: this.uri });
  }
}
