"""Records a release for the tests of later ones: tools/record-release [--commit HASH] [--out DIR].

It runs .build/release/daybook, or DAYBOOK_TEST_BINARY, and writes protocol-N/ and released/COMMIT/.
Parts that exist already are kept, because a release does not change.
"""

import argparse
import shutil
import sys
import tempfile
from pathlib import Path

from support.harness import BINARY
from support.program import daybook
from support.record_frames import record_frames
from support.record_store import record_outputs, record_store
from support.releases import RECORDED


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/record-release", description=__doc__)
    parser.add_argument("--commit", metavar="HASH", help="for a program that does not know its commit")
    parser.add_argument("--out", metavar="DIR", type=Path, default=RECORDED, help="Tests/Recorded")
    options = parser.parse_args()
    if shutil.which(BINARY) is None:
        sys.exit(f"tools/record-release: {BINARY} is missing: run tools/build")
    version = daybook("version", "--json").json
    commit = options.commit or (None if version.get("dirty") else version.get("commit"))
    if commit is None:
        sys.exit("tools/record-release: the program is not a build of a commit: commit, then run tools/build")

    release = options.out / "released" / commit[:7]
    release.mkdir(parents=True, exist_ok=True)
    if not (release / "store.tar.xz").exists():
        record_store(release)
    if not (release / "outputs.json.xz").exists():
        record_outputs(release)
    print(release, flush=True)

    protocol = options.out / f"protocol-{version['protocol']}"
    if not protocol.exists():
        # A run that fails must not leave files for the next one to mix with its own.
        with tempfile.TemporaryDirectory(prefix="daybook-") as directory:
            record_frames(Path(directory))
            shutil.copytree(directory, protocol)
        protocol.chmod(0o755)
    print(protocol)


if __name__ == "__main__":
    main()
