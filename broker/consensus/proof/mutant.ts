/** A small edit to the core's source that reproduces a bug found in a real Raft implementation. */
export interface Mutant {
  readonly name: string;
  /** Describes the bug and names the implementation that had it. */
  readonly fault: string;
  readonly file: string;
  /** The text to replace, which must occur exactly once in the file. Any run of whitespace counts as one space. */
  readonly find: string;
  readonly replace: string;
}
