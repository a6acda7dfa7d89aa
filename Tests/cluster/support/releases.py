"""The previous release, built from the repository's own history, once."""

import os
import shutil
import subprocess

from support.harness import ROOT

# The last commit of the release whose protocol version is one less (docs/reference/versions.md).
PREVIOUS = "db317537952fb317d377af7772318e388d276e3d"


def git(*arguments, **more):
    return subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, check=False, **more)


def previous():
    """The path of its program; None where the history does not reach so far back."""
    folder = os.path.join(ROOT, ".build", "previous", PREVIOUS[:12])
    program = os.path.join(folder, "daybook")
    if os.path.exists(program):
        return program
    if git("cat-file", "-e", PREVIOUS + "^{commit}").returncode != 0:
        return None
    source = os.path.join(folder, "source")
    shutil.rmtree(source, ignore_errors=True)
    os.makedirs(source)
    archive = git("archive", PREVIOUS)
    subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True)
    # Not optimized: that takes most of the time of a build, and nothing is measured here.
    built = subprocess.run(
        ["swift", "build", "--package-path", source, "-c", "release", "-Xswiftc", "-Onone",
         "-debug-info-format", "none", "--static-swift-stdlib", "--product", "daybook"],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=1200)
    if built.returncode != 0:
        raise RuntimeError("the previous release does not build:\n" + built.stdout[-4000:])
    os.rename(os.path.join(source, ".build", "release", "daybook"), program)
    shutil.rmtree(source)
    return program


if __name__ == "__main__":
    print(previous() or "the history does not reach back to it")
