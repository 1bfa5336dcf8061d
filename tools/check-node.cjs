/** Exits if Node is too old. Old versions must be able to parse this file, including Node 12 of Ubuntu 22.04. */
if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(
    `Parley needs Node 26 or later, but this is Node ${process.versions.node}. Install a current version from https://nodejs.org, then try again.\n`,
  );
  process.exit(1);
}
