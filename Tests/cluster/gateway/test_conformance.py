"""The gateway's HTTP parser against others."""

import sys
from pathlib import Path

from support.harness import BINARY, require
from support.tools import run_tool


def test_llhttp_and_h11_read_requests_as_the_gateway_does():
    require("node")
    run_tool(
        sys.executable, "tools/conformance/run", "--program", str(Path(BINARY).with_name("parse-requests"))
    )
