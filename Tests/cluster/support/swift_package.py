"""Programs that use the Swift library as a user's would: from another package, by git URL and tag.

The package is built once for all test processes, and again only when a file of it changes.
"""

import fcntl
import functools
import hashlib
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from support.guides import guide, program_of
from support.harness import ROOT

# One folder for each checkout, outside it.
FOLDER = Path(tempfile.gettempdir(), "daybook-swift-" + hashlib.sha256(str(ROOT).encode()).hexdigest()[:12])
REPOSITORY = FOLDER / "daybook"
PACKAGE = FOLDER / "user"
BUILD_SECONDS = 1200

MANIFEST = """// swift-tools-version: 6.3
import PackageDescription

let daybook: Target.Dependency = .product(name: "DaybookClient", package: "daybook")
let package = Package(
    name: "user",
    platforms: [.macOS(.v15)],
    dependencies: [.package(url: "{url}", exact: "{version}")],
    targets: [
        .systemLibrary(name: "SQLite3"),
{targets}
    ]
)
"""


def sources() -> dict[str, str]:
    """The text of each program, by its name."""
    folders = ("Tests/cluster/libraries/swift", "docs/examples")
    files = [file for folder in folders for file in sorted(Path(ROOT, folder).glob("*.swift"))]
    texts = {file.stem: file.read_text() for file in files}
    return texts | {"clients": program_of("docs/guides/clients.md", "swift")}


@functools.cache
def programs() -> dict[str, Path]:
    """The debug build of each of `sources`, by its name."""
    texts = sources()
    FOLDER.mkdir(exist_ok=True)
    with open(FOLDER / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        version = _publish()
        target = '        .executableTarget(name: "{}", dependencies: [daybook, "SQLite3"]),'
        targets = map(target.format, texts)
        manifest = MANIFEST.format(url=REPOSITORY.as_uri(), version=version, targets="\n".join(targets))
        files = {"Package.swift": manifest, "Sources/SQLite3/module.modulemap": guide("sqlite3.h", "replay")}
        for name, text in texts.items():
            files[f"Sources/{name}/{'Program' if '@main' in text else 'main'}.swift"] = text
        _build(files)
    return {name: PACKAGE / ".build" / "debug" / name for name in texts}


def _publish() -> str:
    """Commits the working tree to `REPOSITORY`, and returns the version that its tag names.

    The version depends only on the files that a user's build reads, so other edits cause no new build.
    """
    read = [Path(ROOT, "Package.swift")]
    for folder in ("Sources/DaybookClient", "Sources/Base/CCurl"):
        read += sorted(file for file in Path(ROOT, folder).rglob("*") if file.is_file())
    digest = hashlib.sha256(b"".join(bytes(file) + file.read_bytes() for file in read))
    version = f"1.0.{int(digest.hexdigest()[:12], 16)}"
    REPOSITORY.mkdir(exist_ok=True)
    _run("git", "init", "--quiet", cwd=REPOSITORY)
    if not _run("git", "tag", "--list", version, cwd=REPOSITORY):
        git = ("git", f"--git-dir={REPOSITORY}/.git", f"--work-tree={ROOT}", "-c", "commit.gpgSign=false")
        author = ("-c", "user.name=Test", "-c", "user.email=test@example.com")
        _run(*git, "add", "--all", "--", "Package.swift", "Sources", "Tests", "tools", cwd=Path(ROOT))
        _run(*git, *author, "commit", "--quiet", "--allow-empty", "--message", version, cwd=Path(ROOT))
        _run("git", "tag", "--no-sign", version, cwd=REPOSITORY)
    return version


def _build(files: dict[str, str]) -> None:
    """Makes `files` the package, and builds it unless that was done. Unchanged files keep their times."""
    stamp = FOLDER / "built"
    digest = hashlib.sha256((repr(files) + _run("swift", "--version", cwd=FOLDER)).encode()).hexdigest()
    if stamp.exists() and stamp.read_text() == digest:
        return
    stamp.unlink(missing_ok=True)
    for old in PACKAGE.glob("Sources/*/*"):
        if str(old.relative_to(PACKAGE)) not in files:
            shutil.rmtree(old.parent, ignore_errors=True)
    for name, text in files.items():
        file = PACKAGE / name
        if not file.exists() or file.read_text() != text:
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
    # SwiftPM would otherwise remember these tags in the user's own folders.
    private = ("--disable-dependency-cache", "--security-path", str(FOLDER / "security"))
    _run("swift", "build", *private, "--disable-index-store", "-debug-info-format", "none", cwd=PACKAGE)
    stamp.write_text(digest)


def _run(*command: str, cwd: Path) -> str:
    # Daybook's manifest reads variables that no user sets, and git's would select another repository.
    environment = {
        name: value for name, value in os.environ.items() if not name.startswith(("DAYBOOK_", "GIT_"))
    }
    done = subprocess.run(
        command, cwd=cwd, env=environment, capture_output=True, text=True, timeout=BUILD_SECONDS, check=False
    )
    assert done.returncode == 0, f"{' '.join(command)}\n{done.stdout}\n{done.stderr}"
    return done.stdout
