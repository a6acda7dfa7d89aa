"""The systemd units."""

from pathlib import Path

import pytest
from support.harness import ROOT, require
from support.tools import run_tool

UNITS = sorted(Path(ROOT, "cluster", "systemd").glob("*.service"))


@pytest.mark.parametrize("unit", UNITS, ids=lambda unit: unit.name)
def test_a_unit_is_well_formed_and_confined(unit, scratch):
    analyze = require("systemd-analyze")
    # The program need not be installed where the units are checked.
    copy = scratch / unit.name
    text = unit.read_text().replace("/usr/share/daybook/backup.sh", str(unit.with_name("backup.sh")))
    copy.write_text(text.replace("/usr/bin/daybook", "/bin/true"))
    assert run_tool(analyze, "verify", str(copy)).strip() == ""
    run_tool(analyze, "security", "--offline=true", "--threshold=20", str(copy))
