"""The simulator still reaches each situation of `CoverageCase`."""

import pytest
from support.simulating import MODES, passed_seeds


@pytest.mark.long_only
@pytest.mark.parametrize("mode", MODES)
def test_the_first_1000_seeds_reach_every_rare_situation(simulator, mode):
    assert passed_seeds(simulator, mode, "--seeds", "1000", "--from", "1", "--coverage") == 1000
