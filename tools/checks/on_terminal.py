"""Runs a command with a pseudo-terminal as its output, and prints that output as plain lines.

On a terminal SwiftPM adds a compiler flag, and a change of flags compiles the optimized modules again.
tools/build uses this so that it shares its work with a `swift test` typed at a prompt.
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
import tty

# Colours, cursor movements and hyperlinks.
ESCAPES: re.Pattern[bytes] = re.compile(rb"\x1b\[[0-9;]*[A-Za-z]|\x1b\]8;[^\x1b]*\x1b\\")


def main() -> int:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    screen, terminal = os.openpty()
    tty.setraw(terminal)
    environment = os.environ | {"TERM": "xterm"}
    with subprocess.Popen(sys.argv[1:], stdout=terminal, stderr=terminal, env=environment) as command:
        os.close(terminal)
        # Reading fails once the command has closed the terminal.
        with contextlib.suppress(OSError):
            while output := os.read(screen, 65_536):
                sys.stdout.buffer.write(ESCAPES.sub(b"", output).replace(b"\r", b"\n"))
                sys.stdout.buffer.flush()
    return command.returncode


if __name__ == "__main__":
    sys.exit(main())
