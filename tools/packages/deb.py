"""The package for Debian and what descends from it, by dpkg's own tools."""

import email.utils
import gzip
import hashlib
import shutil
from pathlib import Path

from packages.failure import run
from packages.release import Release

DEBIAN = Path(__file__).parent / "debian"
SCRIPTS = ["preinst", "postinst", "prerm", "postrm"]
CHANGELOG = """\
daybook ({version}) stable; urgency=medium

  * Commit {commit}.
  * CHANGELOG.md says what is new.

 -- Daybook maintainers <maintainers@daybook.invalid>  {date}
"""


def make_root(tree: Path, root: Path, changelog: str) -> None:
    """The files as they are installed."""
    shutil.copytree(tree, root / "usr")
    share = root / "usr" / "share"
    (share / "zsh" / "site-functions").rename(share / "zsh" / "vendor-completions")
    # postinst copies these to /etc. Some systems do not install /usr/share/doc.
    shutil.copytree(share / "doc" / "daybook" / "examples", share / "daybook" / "settings")
    (root / "etc" / "logrotate.d").mkdir(parents=True)
    (share / "daybook" / "logrotate").rename(root / "etc" / "logrotate.d" / "daybook")
    shutil.copyfile(DEBIAN / "copyright", share / "doc" / "daybook" / "copyright")
    (share / "lintian" / "overrides").mkdir(parents=True)
    shutil.copyfile(DEBIAN / "overrides", share / "lintian" / "overrides" / "daybook")
    (share / "doc" / "daybook" / "changelog").write_text(changelog)
    for file in [*(share / "man" / "man1").iterdir(), share / "doc" / "daybook" / "changelog"]:
        file.with_name(f"{file.name}.gz").write_bytes(gzip.compress(file.read_bytes(), 9, mtime=0))
        file.unlink()


def write_control(root: Path, work: Path, release: Release, changelog: str) -> None:
    """What dpkg reads: DEBIAN/ with the dependencies of the program as it was linked."""
    control = root / "DEBIAN"
    control.mkdir()
    (work / "debian").mkdir()
    shutil.copyfile(DEBIAN / "control", work / "debian" / "control")
    (work / "debian" / "changelog").write_text(changelog)
    # Debian's libzstd asks for its own version. All functions that Daybook calls are in that of Ubuntu 22.04.
    (work / "debian" / "shlibs.local").write_text("libzstd 1 libzstd1 (>= 1.4.8)\n")
    run("dpkg-shlibdeps", "-Tsubstvars", f"-e{root}/usr/bin/daybook", inside=work)
    run("dpkg-gencontrol", "-Tsubstvars", f"-P{root}", "-ffiles", inside=work)
    for name in [*SCRIPTS, "templates"]:
        shutil.copyfile(DEBIAN / name, control / name)
        (control / name).chmod(0o755 if name in SCRIPTS else 0o644)
    files = sorted(file.relative_to(root) for file in root.rglob("*") if file.is_file())
    installed = [file for file in files if file.parts[0] != "DEBIAN"]
    (control / "conffiles").write_text("".join(f"/{file}\n" for file in installed if file.parts[0] == "etc"))
    (control / "md5sums").write_text(
        "".join(
            f"{hashlib.md5((root / file).read_bytes()).hexdigest()}  {file}\n"
            for file in installed
            if file.parts[0] != "etc"
        )
    )


def write_deb(tree: Path, work: Path, release: Release, out: Path) -> Path:
    root = work / "root"
    changelog = CHANGELOG.format(
        version=release.version, commit=release.commit, date=email.utils.formatdate(release.epoch)
    )
    make_root(tree, root, changelog)
    write_control(root, work, release, changelog)
    package = out / f"daybook_{release.version}_{release.architecture}.deb"
    # gzip makes it a third larger than xz, in a tenth of the time.
    run(
        *("dpkg-deb", "--root-owner-group", "-Zgzip", "-z6", "--build", root, package),
        environment={"SOURCE_DATE_EPOCH": str(release.epoch)},
    )
    return package
