"""What tools/package refuses, and that the commit which tools/stamp puts into a program is true."""

import shutil
from pathlib import Path

import pytest
from support import harness
from support.harness import BINARY, ROOT, require
from support.packaging import NEEDED, output, package, require_debian

PRINT_COMMIT = '#include <stdio.h>\n#include "ccommit.h"\nint main(void) { puts(daybook_commit()); }\n'


def commit_all(repository):
    author = ("-c", "user.name=Test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false")
    output("git", "-C", repository, "add", "--all")
    output("git", "-C", repository, *author, "commit", "--quiet", "--allow-empty", "--message", "Test")
    return output("git", "-C", repository, "rev-parse", "HEAD")


def copy_tools(target):
    shutil.copytree(Path(ROOT, "tools"), target / "tools", dirs_exist_ok=True)
    shutil.copy(Path(ROOT, ".gitignore"), target)


def assert_refused(reason, *arguments, **options):
    """In one sentence."""
    require_debian()
    said = package(*arguments, code=1, **options).output
    assert said.startswith("tools/package: ") and reason in said and said.count("\n") == 1, said


@pytest.mark.parametrize(
    ("program", "reason"),
    [
        ("/nowhere/daybook", "no such file"),
        (harness.__file__, "does not run"),
        ("/bin/true", "is not daybook"),
    ],
    ids=["missing", "text", "another"],
)
def test_a_wrong_program_is_refused(scratch, program, reason):
    assert_refused(reason, "--with-changes", "--out", scratch / "out", "--binary", program)


def test_a_file_in_place_of_the_directory_is_refused(scratch):
    (scratch / "out").touch()
    assert_refused("File exists", "--with-changes", "--out", scratch / "out")


def test_changes_since_the_commit_are_refused(scratch):
    output("git", "clone", "--quiet", "--shared", ROOT, scratch)
    copy_tools(scratch)
    commit_all(scratch)
    with (scratch / "README.md").open("a", encoding="utf-8") as file:
        file.write("more\n")
    assert_refused("README.md", tool=scratch / "tools" / "package")


def test_missing_tools_are_named(scratch):
    for program in ("apt-get", "dpkg-deb", "git"):
        (scratch / program).symlink_to(require(program))
    flags = ("--with-changes", "--out", scratch / "out")
    assert_refused("tools/setup --packages", *flags, environment={"PATH": str(scratch)})


@pytest.mark.parametrize(
    ("command", "reason"),
    [(("clone", "--shared", ROOT), "not a build of the last commit"), (("init",), "which this clone lacks")],
    ids=["later", "unrelated"],
)
def test_a_program_is_not_packed_as_another_commit(scratch, command, reason):
    require_debian(*NEEDED)
    output("git", *command, scratch)
    copy_tools(scratch)
    commit_all(scratch)
    assert reason in package("--binary", BINARY, tool=scratch / "tools" / "package", code=1).stderr


def linked_commit(scratch, *objects):
    module = Path(ROOT, "Sources", "Base", "CCommit")
    (scratch / "main.c").write_text(PRINT_COMMIT, encoding="utf-8")
    sources = (scratch / "main.c", module / "commit.c")
    output(require("clang"), "-I", module / "include", *sources, *objects, "-o", scratch / "main")
    return output(scratch / "main")


def stamped_commit(scratch, tree):
    return linked_commit(scratch, output(tree / "tools" / "stamp"))


@pytest.fixture
def clone(scratch):
    copy_tools(scratch / "clone")
    output("git", "init", "--quiet", scratch / "clone")
    return scratch / "clone"


def test_a_build_names_its_commit_and_says_if_the_tree_was_dirty(scratch, clone):
    first = commit_all(clone)
    assert stamped_commit(scratch, clone) == first
    (clone / "new").touch()
    assert stamped_commit(scratch, clone) == f"{first}.dirty"
    second = commit_all(clone)
    assert stamped_commit(scratch, clone) == second
    (clone / "new").write_text("changed", encoding="utf-8")
    assert stamped_commit(scratch, clone) == f"{second}.dirty"


def test_a_build_without_a_stamp_or_of_a_source_archive_names_no_commit(scratch, clone):
    commit_all(clone)
    assert linked_commit(scratch) == ""
    for tree in (scratch / "archive", clone / "archive"):
        copy_tools(tree)
        assert stamped_commit(scratch, tree) == "", tree
