"""Checks of `package.py`: the commit in a program is true, and packages agree with their program."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

from support.harness import BINARY, ROOT, Suite
from support.wire import equal, holds

# The version of the packages that were made of release 0.2.0.
RELEASED_PACKAGE = "0.1.0+750"
PRINT_COMMIT = '#include <stdio.h>\n#include "ccommit.h"\nint main(void) { puts(daybook_commit()); }\n'


def output(*command: str | Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    equal(done.returncode, 0, f"{command}: {done.stderr}")
    return done.stdout.strip()


def commit_all(repository: Path) -> str:
    author = ("-c", "user.name=Test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false")
    output("git", "-C", repository, "add", "--all")
    output("git", "-C", repository, *author, "commit", "--quiet", "--allow-empty", "--message", "Test")
    return output("git", "-C", repository, "rev-parse", "HEAD")


def copy_tools(target: Path) -> None:
    shutil.copytree(Path(ROOT, "tools"), target / "tools")
    shutil.copy(Path(ROOT, ".gitignore"), target)


def check_stamps(suite: Suite, scratch: Path) -> None:
    clone, module = scratch / "stamped", Path(ROOT, "Sources", "System", "CCommit")
    (scratch / "main.c").write_text(PRINT_COMMIT, encoding="utf-8")

    def linked(*objects: str) -> str:
        sources = (scratch / "main.c", module / "commit.c")
        output("clang", "-I", module / "include", *sources, *objects, "-o", scratch / "main")
        return output(scratch / "main")

    def stamp(tree: Path) -> str:
        return linked(output(tree / "tools" / "stamp"))

    copy_tools(clone)
    output("git", "init", "--quiet", clone)
    with suite.check("a build names its commit, and says if the tree was dirty"):
        first = commit_all(clone)
        equal(stamp(clone), first, "a clean tree")
        (clone / "new").touch()
        equal(stamp(clone), f"{first}.dirty", "with a new file")
        second = commit_all(clone)
        equal(stamp(clone), second, "after the next commit")
        (clone / "new").write_text("changed", encoding="utf-8")
        equal(stamp(clone), f"{second}.dirty", "with a changed file")
    with suite.check("a build without a stamp, or of a source archive, names no commit"):
        equal(linked(), "", "without a stamp")
        for tree in (scratch / "archive", clone / "archive"):
            copy_tools(tree)
            equal(stamp(tree), "", f"in {tree}")


def is_lower(left: str, right: str) -> bool:
    return subprocess.run(["dpkg", "--compare-versions", left, "lt", right], check=False).returncode == 0


def check_packages(suite: Suite, packages: Path, scratch: Path) -> None:
    deb, tar, image = (next(packages.glob(name)) for name in ("*.deb", "*.tar.gz", "*-image-*.tar"))
    program = json.loads(output(BINARY, "version", "--json"))
    line, version = output(BINARY, "version"), output("dpkg-deb", "--field", deb, "Version")
    with suite.check("daybook version has the fields of earlier releases, and the commit"):
        fields = re.fullmatch(r"daybook (\S+), protocol (\d+), rules (\d+)", line)
        name = f"{program['version']}+commit.{program['commit'][:12]}{'.dirty' if program['dirty'] else ''}"
        equal(fields and fields.groups(), (name, str(program["protocol"]), str(program["rules"])), line)
    with suite.check("the packages name the version and the commit of the program in them"):
        count = output("git", "-C", ROOT, "rev-list", "--count", program["commit"])
        expected = f"{program['version'].replace('-', '~')}+{count}.commit.{program['commit'][:12]}"
        equal(version.removesuffix(".dirty"), expected, "Debian's version")
        holds(version.endswith(".dirty") or not program["dirty"], f"{version} of a dirty program")
        for file in (deb, tar, image):
            holds(version in file.name, file.name)
        labels = json.loads(output("skopeo", "inspect", f"oci-archive:{image}"))["Labels"]
        found = [labels[f"org.opencontainers.image.{name}"] for name in ("version", "revision")]
        equal(found, [version, program["commit"]], "the image's labels")
        for binary in unpacked_programs(deb, tar, image, scratch / "programs"):
            equal(json.loads(output(binary, "version", "--json")), program, str(binary))
    with suite.check("Debian sorts the version after that of release 0.2.0, and before later ones"):
        holds(is_lower(RELEASED_PACKAGE, version), f"{version} is not above {RELEASED_PACKAGE}")
        release, _, suffix = program["version"].partition("-")
        next_commit = re.sub(r"\+(\d+).*", lambda count: f"+{int(count[1]) + 1}.commit.000000000000", version)
        for later in (next_commit, release) if suffix else (next_commit,):
            holds(is_lower(version, later), f"{version} is not below {later}")


def unpacked_programs(deb: Path, tar: Path, image: Path, target: Path) -> list[Path]:
    for name in ("tar", "layout", "image"):
        (target / name).mkdir(parents=True)
    output("dpkg-deb", "--extract", deb, target / "deb")
    output("tar", "-xf", tar, "-C", target / "tar", "--strip-components=1")
    output("tar", "-xf", image, "-C", target / "layout")
    (layer,) = json.loads(output("skopeo", "inspect", f"oci-archive:{image}"))["Layers"]
    blob = target / "layout" / "blobs" / layer.replace(":", "/")
    output("tar", "-xf", blob, "-C", target / "image", "usr/bin/daybook")
    return [target / name / "daybook" for name in ("deb/usr/bin", "tar/bin", "image/usr/bin")]


def check_other_commits(suite: Suite, scratch: Path) -> None:
    """The program under test, in clones whose last commit is not the program's."""
    later, unrelated = scratch / "later", scratch / "unrelated"
    output("git", "clone", "--quiet", "--shared", ROOT, later)
    shutil.rmtree(later / "tools")
    output("git", "init", "--quiet", unrelated)
    for clone, reason in ((later, "not a build of the last commit"), (unrelated, "which this clone lacks")):
        with suite.check(f"a program is not packed as the {clone.name} commit"):
            copy_tools(clone)
            commit_all(clone)
            command = [sys.executable, str(clone / "tools" / "package"), "--binary", BINARY]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            holds(done.returncode == 1 and reason in done.stderr, f"{done.returncode}: {done.stderr}")
