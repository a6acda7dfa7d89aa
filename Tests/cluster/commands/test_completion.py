"""`daybook completion`: what the Tab key makes of a line in the real shells."""

import os
import pty
import select
import subprocess

import pytest
from support.harness import BINARY, require
from support.sandbox import HANG_SECONDS

# How each shell starts without a user's files, and loads the script.
SHELLS = {
    "bash": (["bash", "--norc", "-i"], "source <(daybook completion bash)"),
    "zsh": (["zsh", "-f", "-i"], "autoload compinit; compinit -u -D; source <(daybook completion zsh)"),
    "zsh-fpath": (
        ["zsh", "-f", "-i"],
        "daybook completion zsh >_daybook; fpath+=($PWD); autoload compinit; compinit -u -D",
    ),
    "fish": (["fish", "--no-config", "-i"], "daybook completion fish | source"),
}
LINES = {
    "daybook dem": "daybook demo",
    "daybook init c": "daybook init cluster",
    "daybook tokens sh": "daybook tokens show",
    "daybook help monitor unm": "daybook help monitor unmute",
    "daybook scripts --prob": "daybook scripts --problem",
    "daybook token create --json --na": "daybook token create --json --name",
    "daybook append eve": "daybook append events.csv",
    "daybook status --token-file eve": "daybook status --token-file events.csv",
    "daybook status --token-file=eve": "daybook status --token-file=events.csv",
    "daybook export -o eve": "daybook export -o events.csv",
    "daybook search --query eve": "daybook search --query eve",
}


def type_line(terminal, keys, marker):
    """Types the keys and Enter, and reads the screen until the shell has created `marker`."""
    os.write(terminal, keys.encode() + b"\r")
    screen = b""
    for _ in range(HANG_SECONDS * 50):
        if marker.exists():
            return marker.unlink()
        if select.select([terminal], [], [], 0.02)[0]:
            screen += os.read(terminal, 65_536)
    pytest.fail(f"the shell did not finish {keys!r}: {screen[-600:]!r}")


@pytest.mark.parametrize("shell", SHELLS)
def test_tab_completes_commands_flags_and_files(box, shell):
    (program, *flags), load = SHELLS[shell]
    home = box.fresh(shell)
    (home / "events.csv").touch()
    (home / "bin").mkdir()
    (home / "bin/daybook").symlink_to(BINARY)
    environment = {"PATH": f"{home}/bin:{os.environ['PATH']}", "HOME": str(home), "TERM": "dumb"}
    terminal, side = pty.openpty()
    command = ["setsid", "--ctty", require(program), *flags]
    with subprocess.Popen(command, cwd=home, env=environment, stdin=side, stdout=side, stderr=side) as child:
        try:
            type_line(terminal, f"{load}; touch done", home / "done")
            for line in LINES:
                # Ctrl-A and Ctrl-E make the completed line the arguments of `echo`.
                type_line(terminal, f"{line}\t\x01echo \x05 >>lines; touch done", home / "done")
        finally:
            child.kill()
            os.close(terminal)
            os.close(side)
    assert (home / "lines").read_text().splitlines() == list(LINES.values())


def test_another_shell_is_refused(box):
    box.run("completion", "csh").expect(2, "bash, zsh or fish")
