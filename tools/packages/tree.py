"""The files of a package, laid out as below /usr: bin, lib and share."""

import shutil
from pathlib import Path

from packages.failure import run
from packages.helptexts import Program, said
from packages.manpages import man_pages
from packages.release import ROOT, Release, git

SYSTEMD = ROOT / "cluster" / "systemd"
SETTINGS = Path(__file__).parent / "settings"
COMPLETIONS = {
    "bash": "bash-completion/completions/daybook",
    "zsh": "zsh/site-functions/_daybook",
    "fish": "fish/vendor_completions.d/daybook.fish",
}
LINE_TABLES = ("abbrev", "addr", "info", "line", "line_str", "ranges", "rnglists", "str", "str_offsets")


def put(text: str, path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def copy(source: Path, path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, path)


def put_program(binary: Path, path: Path) -> None:
    # .comment holds the compilers' versions, which nothing reads.
    # The line tables stay, compressed: a crash names its source line by them.
    kept = [f"--keep-section=.debug_{name}" for name in LINE_TABLES]
    run("strip", "--remove-section=.comment", *kept, "-o", path, binary)
    run("objcopy", "--compress-debug-sections=zlib", path)
    # The build sets a search path for libraries beside the program; there are none.
    run("chrpath", "--delete", path)
    path.chmod(0o755)


def make_tree(tree: Path, binary: Path, program: Program, release: Release) -> None:
    (tree / "bin").mkdir(parents=True)
    put_program(binary, tree / "bin" / "daybook")
    for unit in [*SYSTEMD.glob("*.service"), *SYSTEMD.glob("*.timer")]:
        copy(unit, tree / "lib" / "systemd" / "system" / unit.name)
    for kind in ("sysusers", "tmpfiles"):
        copy(SYSTEMD / f"{kind}.conf", tree / "lib" / f"{kind}.d" / "daybook.conf")
    share = tree / "share"
    for script in SYSTEMD.glob("*.sh"):
        copy(script, share / "daybook" / script.name)
        (share / "daybook" / script.name).chmod(0o755)
    copy(SYSTEMD / "low-ports.conf", share / "daybook" / "low-ports.conf")
    for verifier in (ROOT / "tools").glob("verify_*.py"):
        copy(verifier, share / "daybook" / "verifiers" / verifier.name)
        if verifier.read_text().startswith("#!"):
            (share / "daybook" / "verifiers" / verifier.name).chmod(0o755)
    # logrotate reads /etc alone, where the archive puts nothing.
    copy(Path(__file__).parent / "logrotate", share / "daybook" / "logrotate")
    for name, page in man_pages(program, release.epoch).items():
        put(page, share / "man" / "man1" / name)
    for shell, path in COMPLETIONS.items():
        put(said(binary, "completion", shell), share / path)
    # The layout of the sources keeps the links between pages valid.
    documents = ("README.md", "CHANGELOG.md", "docs", "cluster/monitoring", ":!*_test.yml")
    for name in git("ls-files", *documents).splitlines():
        copy(ROOT / name, share / "doc" / "daybook" / name)
    for settings in SETTINGS.iterdir():
        copy(settings, share / "doc" / "daybook" / "examples" / settings.name)
